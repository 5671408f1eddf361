/**
 * The input and the result of the health check (Verdict.ts). A subject is what the check judges: a store, or a member
 * of a scheduler group.
 */
import type { metapb } from "@reefkv/wire"

export interface Subject {
  readonly id: number
  /** The subject's last health report. Earlier releases and TiKV send no such reports. */
  readonly report: metapb.HealthReport | undefined
  /**
   * The time since the store's last heartbeat, or since the member last answered another member's periodic greeting.
   * Undefined if nothing has arrived yet.
   */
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
  /** Writes to the disk take `ms`. With `isHung`, a single write has not returned for that long. */
  | { readonly kind: "slow-disk"; readonly ms: number; readonly isHung: boolean }
  | { readonly kind: "slow-process"; readonly ms: number }
  | {
      readonly kind: "unreachable"
      /**
       * Which messages are lost. With `inbound`, the subject receives nothing from `peerIds`. With `scheduler`, the
       * peers in `peerIds` receive the subject's messages, but the leader of the scheduler group does not.
       */
      readonly direction: "inbound" | "outbound" | "both" | "scheduler"
      readonly peerIds: ReadonlyArray<number>
      /**
       * True if only the subject's links to `peerIds` fail, so that the cause may just as well be on the side of those
       * peers.
       */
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

/** The faults that a subject can have while it is running, which are all except `silent`. */
export const runningFaultKinds = ["slow-disk", "slow-process", "unreachable", "bad-network", "lagging-store"] as const
export type RunningFaultKind = (typeof runningFaultKinds)[number]

export const runningKindOf = (fault: Fault | undefined): RunningFaultKind | undefined =>
  fault?.kind === "silent" ? undefined : fault?.kind
