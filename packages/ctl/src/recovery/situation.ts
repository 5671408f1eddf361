/** Collects what the scheduler and all surviving stores know about the regions. */
import { Effect, Schema } from "effect"
import { CtlError } from "../CtlError.ts"
import type { PdStore } from "../pdFormats.ts"
import { Replica } from "../raft/Replica.ts"
import { needsReefKv, pdApi, storeOf } from "../root.ts"
import { askStore } from "../StoreApi.ts"
import type { OnStore } from "./plan.ts"

const Regions = Schema.Struct({ regions: Schema.Array(Replica) })
const Status = Schema.Struct({ store_id: Schema.Number })

/** Fails if a store that the user named as lost is alive. */
export const checkFailed = Effect.fnUntraced(function* (ids: ReadonlyArray<number>) {
  yield* needsReefKv
  for (const id of ids) {
    const found = yield* storeOf(id)
    const answers = yield* Effect.option(askStore(found, "/status", Status))
    if (found.store.state_name === "Up" || (answers._tag === "Some" && answers.value.store_id === id)) {
      return yield* new CtlError({
        message: `store ${id} is alive, or was until a few seconds ago. Stop it if it is really lost, and try again when \`ctl stores\` shows it as Disconnected`
      })
    }
  }
})

/** Reads all replicas of a store, page by page. Each page begins at the end key of the previous page's last region. */
const replicasOn = Effect.fnUntraced(function* (store: PdStore) {
  const found = new Map<number, OnStore>()
  for (let from = ""; ; ) {
    const { regions } = yield* askStore(store, `/regions?from=${from}`, Regions)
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
export const readSituation = Effect.fnUntraced(function* (failed: ReadonlySet<number>) {
  const api = yield* pdApi
  const left = (yield* api.stores).filter(({ store }) => !failed.has(store.id))
  if (left.length === 0) return yield* new CtlError({ message: "no store would be left" })
  const replicas = yield* Effect.forEach(left, replicasOn, { concurrency: 8 }).pipe(
    Effect.mapError(
      ({ message }) =>
        new CtlError({ message: `${message}. All other stores must run: start it, or name it as failed too` })
    )
  )
  return { left, known: yield* api.regions, replicas: replicas.flat() }
})
