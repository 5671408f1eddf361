/** The input and the result of the verdict. A subject is a store, or a member of a group of schedulers. */
import type { metapb } from "@reefkv/wire"

export interface Subject {
  readonly id: number
  /** Its last report. Earlier releases and TiKV send none. */
  readonly report: metapb.HealthReport | undefined
  /** The time since its last heartbeat, or since its last answer to a greeting. Undefined if none has arrived yet. */
  readonly ageMs: number | undefined
  readonly isSilent: boolean
}

/** Values below these thresholds never count as slow, however fast the other subjects are. */
export interface Floors {
  readonly slowDiskMs: number
  readonly slowNetworkMs: number
}

export type Fault =
  | { readonly kind: "silent" }
  /** `isHung`: one write has not returned for `ms`. */
  | { readonly kind: "slow-disk"; readonly ms: number; readonly isHung: boolean }
  | { readonly kind: "slow-process"; readonly ms: number }
  | {
      readonly kind: "unreachable"
      /**
       * With `inbound`, the subject receives nothing from `peerIds`. With `scheduler`, those peers receive the
       * subject's messages, but the schedulers' leader does not.
       */
      readonly direction: "inbound" | "outbound" | "both" | "scheduler"
      readonly peerIds: ReadonlyArray<number>
      /** Only its links to `peerIds` fail, so the cause may as well be on their side. */
      readonly isShared: boolean
    }
  | {
      readonly kind: "bad-network"
      readonly roundTripMs: number
      readonly lostPercent: number
      readonly peerIds: ReadonlyArray<number>
      readonly isShared: boolean
    }
  | { readonly kind: "lagging-store"; readonly regions: number }

export const isShared = (fault: Fault): boolean => "isShared" in fault && fault.isShared

/** True if the subject is running, but cannot contribute to any quorum. */
export const takesNoWrites = (fault: Fault | undefined): boolean =>
  fault?.kind === "slow-disk"
    ? fault.isHung
    : fault?.kind === "unreachable" && !fault.isShared && fault.direction !== "scheduler"

/** The faults of a subject that runs. */
export const runningFaultKinds = ["slow-disk", "slow-process", "unreachable", "bad-network", "lagging-store"] as const
export type RunningFaultKind = (typeof runningFaultKinds)[number]

export const runningKindOf = (fault: Fault | undefined): RunningFaultKind | undefined =>
  fault?.kind === "silent" ? undefined : fault?.kind
