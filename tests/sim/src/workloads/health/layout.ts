/** The clusters that users run, with the default settings: three to five machines with stores, and a group of schedulers. */
import { defaultStoreConfig } from "@reefkv/core"
import type { GroupOptions } from "@reefkv/sim"
import { Rng } from "@reefkv/sim"
import type { RunOptions } from "../options.ts"
import { calmOptions } from "../scenarios/calm.ts"

/** The default of `node.replace-after`. */
const replaceAfterMs = 30_000

export interface Layout {
  /**
   * With `nodes`, each machine runs `reefkv node`. Otherwise three schedulers run as separate processes, either on the
   * machines of the first stores (`beside`) or on their own machines (`apart`).
   */
  readonly kind: "nodes" | "beside" | "apart"
  readonly stores: number
  readonly seats: number
  /** The declared zone of each store, if there are zones. */
  readonly zones: ReadonlyArray<string> | undefined
  /**
   * True if one zone has a majority of the replicas or of the scheduler group's members, and the cluster cannot change
   * that.
   */
  readonly dependsOnZone: boolean
}

export const drawLayout = (seed: number): Layout => {
  const rng = new Rng(`health layout ${seed}`)
  const kind = rng.pick(["nodes", "nodes", "nodes", "beside", "apart"] as const)
  const stores = rng.pick([3, 3, 3, 4, 5])
  const seats = kind === "nodes" && stores === 5 ? rng.pick([3, 5]) : 3
  const names = rng.chance(0.1) ? "ababa" : "abcab"
  const zones = rng.chance(0.4) ? rng.shuffle([...names.slice(0, stores)]) : undefined
  // With `beside`, only the zones of the first stores count, because only nodes can move a scheduler member to another
  // machine.
  const usable = kind === "beside" ? zones?.slice(0, seats) : zones
  return { kind, stores, seats, zones, dependsOnZone: usable !== undefined && new Set(usable).size < 3 }
}

const groupOf = ({ kind, seats, stores }: Layout): GroupOptions =>
  kind === "nodes"
    ? { size: seats, spares: stores - seats, sharesMachines: true, member: { node: { seats, replaceAfterMs } } }
    : { size: seats, spares: 0, sharesMachines: kind === "beside", member: {} }

/**
 * Returns a store's addresses and labels. The scheduler tells machines apart by their addresses, and member N has the
 * address `mN:2379`.
 */
const recordOf = ({ kind, zones }: Layout, at: number) => ({
  address: `${kind === "apart" ? "s" : "m"}${at + 1}:20160`,
  nodeAddress: kind === "nodes" ? `m${at + 1}:2379` : "",
  labels: zones === undefined ? [] : [{ key: "zone", value: zones[at]! }]
})

export const drawHealthOptions = (seed: number): RunOptions => {
  const layout = drawLayout(seed)
  const rng = new Rng(`health options ${seed}`)
  return {
    ...calmOptions(seed, { stores: layout.stores, network: { duplication: 0, reorder: false } }),
    settleMs: 120_000,
    store: defaultStoreConfig,
    scheduler: layout.zones === undefined ? {} : { locationLabels: ["zone"] },
    group: groupOf(layout),
    storeRecords: Array.from({ length: layout.stores }, (_, at) => recordOf(layout, at)),
    hasProductionTimes: true,
    disk: { syncMaxMs: rng.pick([1, 4, 10]), writeMaxMs: 1 },
    clockDrift: 0.0001
  }
}
