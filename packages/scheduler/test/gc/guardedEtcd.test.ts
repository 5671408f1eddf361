import { expect, test } from "bun:test"
import { etcdserverpb } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { etcdPrefixOf } from "../../src/gc/Scopes.ts"
import { SAVED_SAFE_POINT_KEY } from "../../src/gc/savedSafePoint.ts"
import { idOfKeyspace } from "../../src/keyspaces/Keyspaces.ts"
import { bootstrap, bytes, MemoryDisk, run, startScheduler } from "../support.ts"

test.each(["/keyspaces0", "0"])("a delete from / to %s cannot take the safe point of a keyspace", (end) =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk())
      yield* bootstrap(service)
      const config = new Map([["gc_management_type", "keyspace_level"]])
      // With the end "0", the range also has the cluster's key, whose safe point has never moved.
      const keyspace = yield* service.keyspaces.create("own", config)
      const key = bytes(etcdPrefixOf(idOfKeyspace(keyspace)) + SAVED_SAFE_POINT_KEY)
      const range = etcdserverpb.DeleteRangeRequest.create({ key: bytes("/"), rangeEnd: bytes(end) })
      yield* service.etcd.deleteRange(range)
      yield* service.etcd.put(etcdserverpb.PutRequest.create({ key, value: bytes("9") }))
      expect((yield* Effect.flip(service.etcd.deleteRange(range))).message).toContain("is a safe point")
    })
  )
)

test.each([0, 1, 2, 3, 4])("a delete %d steps after the first move of the safe point began leaves its key", (steps) =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk(), {}, { slowWrites: true })
      yield* bootstrap(service)
      const key = bytes(SAVED_SAFE_POINT_KEY)
      const moving = yield* Effect.forkChild(service.advanceTxnSafePoint(9n), { startImmediately: true })
      for (let step = 0; step < steps; step++) yield* Effect.yieldNow
      yield* Effect.result(service.etcd.deleteRange(etcdserverpb.DeleteRangeRequest.create({ key })))
      yield* Fiber.join(moving)
      const { kvs } = yield* service.etcd.range(etcdserverpb.RangeRequest.create({ key }))
      expect(kvs.map(({ value }) => value)).toEqual([bytes("9")])
    })
  )
)
