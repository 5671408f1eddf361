/** What a store reports of its keyspace ids and timestamps. */
import { expect, test } from "bun:test"
import { EngineError, WriteBatch } from "@reefkv/engine"
import { makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { composeTimestamp, concatBytes, encodeVersionedKey, keyspacePrefix } from "@reefkv/wire"
import { Effect, Logger } from "effect"
import { EntryKind } from "../../../core/src/raft/types.ts"
import { encodeWrite } from "../../../core/src/raftstore/codec/commandCodec.ts"
import { RecentCommits } from "../../../storage/src/feed/RecentCommits.ts"
import { makeUsageMeter } from "../../src/store/usage.ts"

const bytes = (text) => new TextEncoder().encode(text)
const run = (program) => Effect.runPromise(Effect.provide(Effect.gen(program), Logger.layer([])))
const put = (cf, mode, keyspaceId, ms = 0) => ({
  type: "put",
  cf,
  key: encodeVersionedKey(concatBytes(keyspacePrefix(mode, keyspaceId), bytes("key")), composeTimestamp(ms, 1)),
  value: bytes("P")
})

/** Measures a store that has saved the time 1,000, and has the writes in its engine or only in its Raft log. */
const usageOf = Effect.fnUntraced(function* (place, writes, apiVersion = "V2") {
  const [engine, raftLog, batch] = [makeMemoryEngine(), makeMemoryRaftLog(), new WriteBatch()]
  batch.put("raft", bytes("store/time"), bytes('{"atMs":1500,"aheadOfClockMs":0,"aheadOfSchedulerMs":500}'))
  if (place === "engine") {
    for (const { cf, key, value } of writes) batch.put(cf, key, value)
    new RecentCommits(engine, 1).onApply(2, writes, batch)
  } else {
    const header = { regionId: 2, peer: undefined, epoch: { confVer: 1, version: 1 }, term: 6 }
    const entry = { index: 6, term: 6, kind: EntryKind.normal, data: encodeWrite(header, writes) }
    yield* raftLog.append([{ groupId: 2, reset: { index: 5, term: 5 }, entries: [entry] }])
  }
  yield* engine.write(batch, { sync: true })
  return yield* yield* makeUsageMeter(engine, raftLog, apiVersion)
})

test.each(["engine", "log"])("the highest keyspace id and commit are found in the %s", (place) =>
  run(function* () {
    const lower = [put("default", "raw", 1), put("write", "txn", 2, 2_000), put("lock", "txn", 0)]
    for (const id of [3, 256, 0xffffff]) {
      for (const highest of [put("default", "raw", id), put("write", "txn", id), put("lock", "txn", id)]) {
        const expected = { highestKeyspaceId: id, newestCommitMs: 2_000, savedTimeMs: 1_000 }
        expect(yield* usageOf(place, [highest, ...lower])).toEqual(expected)
      }
    }
    expect((yield* usageOf(place, lower, "DUAL")).highestKeyspaceId).toBe(0)
    expect((yield* usageOf(place, [put("write", "txn", 0, 2 * 86_400_000)])).newestCommitMs).toBe(0)
  })
)

test("a store that cannot read its keys reports nothing, instead of too little", () =>
  run(function* () {
    const scan = () => {
      throw new EngineError({ reason: "io", message: "the disk has failed" })
    }
    const engine = { latest: { get: () => undefined, scan } }
    expect(yield* yield* makeUsageMeter(engine, makeMemoryRaftLog(), "V2")).toBeUndefined()
  }))
