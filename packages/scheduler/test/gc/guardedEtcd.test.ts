import { expect, test } from "bun:test"
import { etcdserverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { etcdPrefixOf } from "../../src/gc/Scopes.ts"
import { SAVED_SAFE_POINT_KEY } from "../../src/index.ts"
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
