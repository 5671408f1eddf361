/** Long scans wait for a slot, as unary calls and on BatchCommands. */
import { expect, spyOn, test } from "bun:test"
import { drainOptions } from "@reefkv/rpc"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { bytes, makeStore, openBatch, run } from "../support/store.ts"

const { RawBatchPut, RawScan } = services.Tikv.methods
const ROWS = 200

const setUp = Effect.fnUntraced(function* () {
  const store = yield* makeStore({
    raw: { scanSliceEntries: 2, slicedReadsMax: 1 },
    limits: { commandsInFlightMax: 8 }
  })
  const context = store.context()
  const pairs = Array.from({ length: ROWS }, (_, i) =>
    kvrpcpb.KvPair.create({ key: bytes(`k${i}`), value: bytes("v") })
  )
  yield* store.channel.unary(RawBatchPut, kvrpcpb.RawBatchPutRequest.create({ context, pairs }))
  return { ...store, request: kvrpcpb.RawScanRequest.create({ context, limit: 1_000 }) }
})

test("unary scans above the limit all succeed", () =>
  run(
    Effect.gen(function* () {
      const { channel, request } = yield* setUp()
      const scans = Array.from({ length: 5 }, () => channel.unary(RawScan, request))
      const replies = yield* Effect.all(scans, { concurrency: "unbounded" })
      expect(replies.map(({ kvs }) => kvs.length)).toEqual(Array(5).fill(ROWS))
    })
  ))

test("waiting scans fill only a quarter of a stream", () =>
  run(
    Effect.gen(function* () {
      const { channel, request } = yield* setUp()
      const batch = yield* openBatch(channel)
      const ids = [1, 2, 3, 4]
      batch.send(ids.map((id) => [id, { case: "rawScan", value: request }]))
      yield* batch.take(4)
      const replies = ids.map((id) => batch.replies.get(id).value)
      const outcomes = replies.map(({ kvs, regionError }) => regionError?.serverIsBusy?.reason ?? kvs.length)
      expect(outcomes).toEqual([ROWS, ROWS, ROWS, "1 long scans are under way"])
    })
  ))

test("only the scans of ReefKV's own client have a short wait", () =>
  run(
    Effect.gen(function* () {
      const { channel, request, storage } = yield* setUp()
      const started = spyOn(storage, "runBatched")
      for (const options of [drainOptions, undefined]) {
        const batch = yield* openBatch(channel, options)
        batch.send([[1, { case: "rawScan", value: request }]])
        yield* batch.take(1)
      }
      expect(started.mock.calls.map((args) => args.at(-1).waitMsMax)).toEqual([1_000, Number.POSITIVE_INFINITY])
    })
  ))
