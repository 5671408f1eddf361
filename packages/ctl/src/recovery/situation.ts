/** Collects what the scheduler and all surviving stores know about the regions. */
import { Effect } from "effect"
import { CtlError } from "../CtlError.ts"
import type { PdRegion, PdStore } from "../pdFormats.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"
import type { OnStore } from "./plan.ts"

export interface Situation {
  /** The stores that have not failed, by id. */
  readonly left: ReadonlyArray<PdStore>
  /** The failed stores, and the removed stores that regions still list. */
  readonly gone: ReadonlySet<number>
  readonly known: ReadonlyArray<PdRegion>
  readonly replicas: ReadonlyArray<OnStore>
}

/** Fails if a store that the user named as lost is alive. */
export const checkFailed = Effect.fnUntraced(function* (access: ClusterAccess, ids: ReadonlyArray<number>) {
  for (const id of ids) {
    const found = yield* access.store(id)
    if (found.store.state_name === "Up" || (yield* access.answers(found))) {
      return yield* new CtlError({
        message: `store ${id} is alive, or was until a few seconds ago. Stop it if it is really lost, and try again when \`ctl stores\` shows it as Disconnected`
      })
    }
  }
})

/** Reads all replicas of a store, page by page. Each page begins at the end key of the previous page's last region. */
const replicasOn = Effect.fnUntraced(function* (access: ClusterAccess, store: PdStore) {
  const found = new Map<number, OnStore>()
  for (let from = ""; ; ) {
    const regions = yield* access.replicas(store, from)
    const before = found.size
    for (const replica of regions) found.set(replica.id, { storeId: store.store.id, replica })
    if (found.size === before) return [...found.values()]
    from = regions.at(-1)?.end_key ?? ""
    if (from === "") return [...found.values()]
  }
})

/**
 * Reads the regions from the scheduler and from all stores that have not failed. Every such store must answer, because
 * it may hold the most up-to-date replica of a region.
 */
export const readSituation = Effect.fnUntraced(function* (access: ClusterAccess, failed: ReadonlySet<number>) {
  const left = (yield* access.stores)
    .filter(({ store }) => !failed.has(store.id))
    .sort((a, b) => a.store.id - b.store.id)
  if (left.length === 0) return yield* new CtlError({ message: "no store would be left" })
  const onStores = yield* Effect.forEach(left, (store) => replicasOn(access, store), { concurrency: 8 }).pipe(
    Effect.mapError(
      ({ message }) =>
        new CtlError({ message: `${message}. All other stores must run: start it, or name it as failed too` })
    )
  )
  const known = yield* access.regions
  const replicas = onStores.flat()
  const members = [...known, ...replicas.map(({ replica }) => replica)].flatMap(({ peers }) =>
    peers.map(({ store_id }) => store_id)
  )
  const gone = new Set(failed)
  for (const id of new Set(members)) {
    // A store that the scheduler has never seen may still run, for example after the scheduler has lost its data.
    if (gone.has(id) || left.some(({ store }) => store.id === id) || (yield* access.isUnknownStore(id))) continue
    if ((yield* access.store(id)).store.state_name === "Tombstone") gone.add(id)
  }
  const situation: Situation = { left, gone, known, replicas }
  return situation
})
