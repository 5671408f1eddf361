/**
 * The event streams of the stores, which are open only while a dashboard page is connected. A stream that ends is
 * reopened after the last event that was received. No event therefore arrives twice, and no event that the store still
 * has is lost.
 */
import { Effect, FiberMap, Schedule, Schema } from "effect"
import type { EventRow } from "../contract/dashboard.ts"
import { readEventStream } from "../port/readEventStream.ts"

const AGAIN = Schedule.min([Schedule.exponential("250 millis", 2), Schedule.spaced("5 seconds")])

const Row = Schema.Struct({
  id: Schema.Number,
  atMs: Schema.Number,
  type: Schema.String,
  level: Schema.Literals(["debug", "info", "warning", "error"]),
  topic: Schema.optionalKey(Schema.Literals(["split", "merge", "leader", "operator", "transaction", "routine"])),
  text: Schema.String,
  regionId: Schema.Number,
  storeId: Schema.Number,
  change: Schema.optionalKey(Schema.String),
  term: Schema.optionalKey(Schema.Number),
  regionIds: Schema.optionalKey(Schema.Array(Schema.Number)),
  transaction: Schema.optionalKey(
    Schema.Struct({
      startTs: Schema.String,
      step: Schema.Literals(["lock", "prewrite", "commit", "rollback", "resolve", "check"]),
      keys: Schema.Array(Schema.String),
      primary: Schema.String,
      elapsedMs: Schema.Number,
      error: Schema.String,
      isOnePhase: Schema.optionalKey(Schema.Boolean)
    })
  )
})
const decodeRow = Schema.decodeUnknownOption(Schema.fromJsonString(Row))

export interface StoreAddress {
  readonly storeId: number
  readonly statusAddress: string
}

export const makeStoreStreams = Effect.fnUntraced(function* (onRow: (row: EventRow) => void) {
  const streams = yield* FiberMap.make<string>()
  /** The id of the last event received from each store. The ids are kept even while no page is connected. */
  const last = new Map<number, number>()
  const follow = ({ statusAddress, storeId }: StoreAddress) =>
    Effect.suspend(() =>
      readEventStream({ address: statusAddress, path: "/events", after: String(last.get(storeId) ?? 0) }, (data) => {
        const row = decodeRow(data)
        if (row._tag === "None") return
        last.set(storeId, row.value.id)
        onRow(row.value)
      })
    ).pipe(Effect.repeat(AGAIN), Effect.asVoid)
  return {
    /** Opens and closes streams, so that there is one for each of these stores. */
    set: (stores: ReadonlyArray<StoreAddress>): Effect.Effect<void> =>
      Effect.gen(function* () {
        const wanted = new Map(stores.map((store) => [`${store.storeId} ${store.statusAddress}`, store]))
        for (const [name] of streams) if (!wanted.has(name)) yield* FiberMap.remove(streams, name)
        for (const [name, store] of wanted) yield* FiberMap.run(streams, name, follow(store), { onlyIfMissing: true })
      })
  }
})
