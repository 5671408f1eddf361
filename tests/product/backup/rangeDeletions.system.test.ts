/** The continuous backup of a cluster of three stores, while a client of TiKV deletes a range that spans two regions. */
import { expect, test } from "bun:test"
import { connectEndpoint, makeMemoryArchive, restoreAt, runWriter } from "@reefkv/backup"
import { connect } from "@reefkv/client"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { makeRealCluster, untilRegions } from "../../../packages/client/test/RealCluster.ts"
import { makeGrpcChannel } from "../../../packages/rpc/src/index.ts"
import { openStore } from "../writerWorld.ts"

const story = Effect.gen(function* () {
  const cluster = yield* makeRealCluster(3)
  const kv = yield* Effect.acquireRelease(
    Effect.promise(() => connect(cluster.address)),
    (opened) => Effect.promise(() => opened.close())
  )
  const put = (...keys) => Effect.promise(() => kv.transaction((tx) => keys.forEach((key) => void tx.put(key, "1"))))
  yield* put("a", "k1", "k7", "z")
  yield* kv.client.splitRegions(["k5"])
  yield* untilRegions(cluster, (all) => all.length >= 2 && all.every(({ leader }) => leader !== undefined))

  const archive = makeMemoryArchive()
  const events = []
  const endpoint = yield* connectEndpoint({ endpoints: [cluster.address] })
  const writer = yield* runWriter(endpoint, archive, { keepMs: 3_600_000, onEvent: (event) => events.push(event) })
  yield* writer.flush
  yield* put("k2")
  const before = yield* endpoint.data.timestamp
  yield* writer.flush

  // Clients send this request to every store.
  const request = kvrpcpb.UnsafeDestroyRangeRequest.create({ startKey: Buffer.from("k"), endKey: Buffer.from("l") })
  const destroyAt = ({ address }) =>
    Effect.flatMap(makeGrpcChannel(address), ({ unary }) => unary(services.Tikv.methods.UnsafeDestroyRange, request))
  const stores = yield* cluster.scheduler.getAllStores({ excludeTombstone: true })
  const answers = yield* Effect.forEach(stores, destroyAt, { concurrency: "unbounded" })
  expect(answers.map(({ error }) => error)).toEqual(["", "", ""])
  yield* put("k3")
  yield* writer.flush

  const keysAt = Effect.fnUntraced(function* (at) {
    const target = yield* openStore()
    yield* restoreAt(archive, target.endpoint, { at })
    return Object.keys(yield* target.all)
  })
  expect(yield* keysAt(undefined)).toEqual(["a", "k3", "z"])
  expect(yield* keysAt(before)).toEqual(["a", "k1", "k2", "k7", "z"])
  // If the second region is slow, its deletion causes a gap of its own.
  expect(events.find(({ type }) => type === "gap").message).toContain("a client deleted a range of keys")
})

test(
  "the keys of a deleted range do not come back in a restore",
  () => Effect.runPromise(Effect.scoped(story)),
  120_000
)
