/** The status of GC: who moves the safe point, and what holds it back. */
import type { RegionId, StoreId } from "@reefkv/wire"

export type HeldBy =
  | { readonly kind: "life-time" | "reads" }
  | { readonly kind: "region"; readonly regionId: RegionId | undefined }
  | { readonly kind: "stores"; readonly storeIds: ReadonlyArray<StoreId> }
  | { readonly kind: "barrier"; readonly id: string }

export interface CollectionStatus {
  /**
   * What advances the safe point: the cluster itself (`automatic`), a client (`program`), or nothing (`kept` and
   * `off`). `kept` means that an earlier release created the cluster, and its administrator has not chosen a mode yet.
   */
  readonly mode: "automatic" | "program" | "kept" | "off"
  /** True if an earlier release created the cluster, and its administrator has not chosen a mode. */
  readonly isUndecided: boolean
  /** True once a store that serves transactions has reported, so that there may be old versions to collect. */
  readonly hasVersions: boolean
  readonly safePoint: bigint
  /** The age of the safe point, or the age of the cluster if that is less. */
  readonly ageMs: number
  /** In mode `program`: the name of the program, and the time since it last tried to move the safe point. */
  readonly mover: { readonly name: string; readonly silentMs: number } | undefined
  /** What limits the safe point. Only set in mode `automatic`. */
  readonly heldBy: HeldBy | undefined
  /** The time since this scheduler became the leader. */
  readonly runningMs: number
}
