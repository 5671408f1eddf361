import { expect, test } from "bun:test"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect, Queue } from "effect"
import { bytes, makeStore, openBatch, run } from "../support/store.ts"

const ids = [1, 2, 3, 4, 5, 6]
const turn = Effect.callback<void>((resume) => void setImmediate(() => resume(Effect.void)))

test.each([
  [600_000, 1],
  [200_000, 3],
  [1_000, 6]
])("replies of %d bytes are sent in groups of %d before more commands start", (length, group) =>
  run(
    Effect.gen(function* () {
      const store = yield* makeStore()
      const row = { context: store.context(), key: bytes("k"), value: new Uint8Array(length) }
      yield* store.channel.unary(services.Tikv.methods.RawPut, kvrpcpb.RawPutRequest.create(row))
      const batch = yield* openBatch(store.channel)
      batch.send(ids.map((id) => [id, { case: "rawGet", value: kvrpcpb.RawGetRequest.create(row) }]))
      batch.stream.end()
      // Later groups depend on how fast the client reads.
      expect((yield* Queue.take(batch.frames)).requestIds).toEqual(ids.slice(0, group))
      expect([...(yield* batch.take(ids.length - group)).keys()]).toEqual(ids.slice(group))
    })
  )
)

test("commands stop at the limit for waiting replies, however long the client does not read", () =>
  run(
    Effect.gen(function* () {
      const store = yield* makeStore({ limits: { replyBytesWaitingMax: 4 * 1024 * 1024 } })
      const row = { context: store.context(), key: bytes("k"), value: new Uint8Array(256 * 1024) }
      yield* store.channel.unary(services.Tikv.methods.RawPut, kvrpcpb.RawPutRequest.create(row))
      const batch = yield* openBatch(store.channel)
      const get = { case: "rawGet", value: kvrpcpb.RawGetRequest.create(row) }
      const { seen } = store.router
      const before = seen.read
      batch.stream.pause()
      batch.send(Array.from({ length: 250 }, (_, i) => [i + 1, get]))
      while (seen.read === before) yield* turn
      // Each turn starts only one group.
      for (let i = 0; i < 500; i++) yield* turn
      expect(seen.read - before).toBeWithin(16, 200)
      batch.stream.resume()
      expect((yield* batch.take(250)).size).toBe(250)
    })
  ))
