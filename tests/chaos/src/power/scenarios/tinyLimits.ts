/**
 * An engine and a Raft log with tiny limits. Every few writes flush a memtable or reuse a journal file, so that many
 * power losses hit the first write to a reused file.
 */
import { deepStrictEqual, ok } from "node:assert"
import { type EngineError, type EngineService, type RaftLogService, type Reclaim, WriteBatch } from "@reefkv/engine"
import { type Random, randomFrom } from "@reefkv/engine/testing"
import { makeRocksdbEngine } from "@reefkv/engine-rocksdb"
import { lowerRocksdbLimits, tinyRocksdbOptions } from "@reefkv/engine-rocksdb/testing"
import { makeSqliteRaftLog, makeSqliteStore } from "@reefkv/engine-sqlite"
import { Effect, type Scope } from "effect"
import { lowerSqliteLimits, tinySqliteOptions } from "../../../../../packages/engine-sqlite/src/testing.ts"
import { losses } from "../disk/Disk.ts"
import type { Check, Sandbox, Scenario, Scenarios, Step } from "./Scenario.ts"
import { noise } from "./Shop.ts"

interface Store {
  readonly engine: EngineService & { readonly reclaim: Reclaim }
  readonly raftLog: RaftLogService & { readonly reclaim: Reclaim }
}

const groupId = 1
const keysPerRound = 4
/** Each round deletes the rows and compacts the entries that are this many rounds old. */
const keptRounds = 9
const numberKey = Buffer.from("round")
const noKey = new Uint8Array(0)

const keyOf = (round: number, i = 0): Buffer => Buffer.from(`${String(round).padStart(4, "0")}/${i}`)
/** From a part of a sector to several sectors. */
const bytesOf = (round: number): Buffer => Buffer.from(noise(`${round}`, 2 * (1 + ((round * 379) % 900))))

const batchOf = (round: number): WriteBatch => {
  const batch = new WriteBatch().put("raft", numberKey, Buffer.from(`${round}`))
  for (let i = 0; i < keysPerRound; i++) batch.put("default", keyOf(round, i), bytesOf(round))
  const old = round - keptRounds
  const after = (one: number) => Buffer.concat([keyOf(one, keysPerRound - 1), Buffer.of(0)])
  return old < 1 ? batch : batch.deleteRange("default", after(old - 1), after(old))
}

const lastRoundOf = ({ latest }: EngineService): number =>
  Number(Buffer.from(latest.get("raft", numberKey) ?? noKey).toString())

const open = Effect.fnUntraced(function* (
  kind: string,
  root: string,
  random: Random
): Effect.fn.Return<Store, EngineError, Scope.Scope> {
  const options = { ...tinySqliteOptions(random), logJournalBytes: 6_000, blockingSyncs: random(2) === 0 }
  if (kind === "sqlite") return yield* makeSqliteStore({ ...options, directory: `${root}/store` })
  return {
    raftLog: yield* makeSqliteRaftLog({ ...options, directory: `${root}/log` }),
    engine: yield* makeRocksdbEngine({ ...tinyRocksdbOptions(random), directory: `${root}/store` })
  }
})

const round = Effect.fnUntraced(function* ({ engine, raftLog }: Store, sync: boolean, ack: Parameters<Step>[1]) {
  const index = (raftLog.group(groupId)?.lastIndex ?? 0) + 1
  yield* raftLog.append([{ groupId, entries: [{ index, term: 1, kind: 0, data: bytesOf(index) }] }])
  ack("entry", index)
  if (index > keptRounds) yield* raftLog.compact([{ groupId, mark: { index: index - keptRounds, term: 1 } }])
  const next = lastRoundOf(engine) + 1
  yield* engine.write(batchOf(next), { sync })
  if (sync) ack("batch", next)
})

const randomOf = ({ seed }: Sandbox, life: number): Random => randomFrom(Bun.hash.crc32(`${seed} ${life}`))

const serve =
  (kind: string, life: number, rounds: number, end: "kill" | "close"): Step =>
  (sandbox, ack) =>
    Effect.gen(function* () {
      const random = randomOf(sandbox, life)
      // The limits stay lowered until the process ends.
      lowerSqliteLimits(random)
      lowerRocksdbLimits(random)
      const store = yield* open(kind, sandbox.root, random)
      // A store acts on the entries that it finds, also on one whose append the kill has interrupted.
      ack("entry", store.raftLog.group(groupId)?.lastIndex ?? 0)
      for (let i = 0; i < rounds; i++) {
        yield* round(store, random(3) === 0, ack)
        if (random(4) === 0) yield* Effect.andThen(store.engine.reclaim, store.raftLog.reclaim)
      }
      if (end === "close") return
      yield* Effect.forkChild(round(store, false, ack), { startImmediately: true })
      process.kill(process.pid, "SIGKILL")
    }).pipe(Effect.scoped, Effect.runPromise)

const checkRows = (engine: EngineService, least: number): void => {
  const last = lastRoundOf(engine)
  ok(last >= least, `lost: the batches after ${last}, up to ${least}`)
  const [found, expected]: [Array<string>, Array<string>] = [[], []]
  engine.latest.scan("default", { start: noKey, end: noKey, limit: 10_000 }, (key, value) => {
    found.push(`${Buffer.from(key)} ${Bun.hash.crc32(value)}`)
  })
  for (let one = Math.max(1, last - keptRounds + 1); one <= last; one++)
    for (let i = 0; i < keysPerRound; i++) expected.push(`${keyOf(one, i)} ${Bun.hash.crc32(bytesOf(one))}`)
  deepStrictEqual(found, expected, `wrong: the rows are not those after batch ${last}`)
}

const checkEntries = (raftLog: RaftLogService, least: number): void => {
  const { lastIndex = 0, truncated = { index: 0 } } = raftLog.group(groupId) ?? {}
  ok(lastIndex >= least, `lost: the entries after ${lastIndex}, up to ${least}`)
  ok(truncated.index <= Math.max(0, lastIndex - keptRounds), "lost: entries that were not compacted")
  for (let index = truncated.index + 1; index <= lastIndex; index++)
    ok(bytesOf(index).equals(raftLog.entries(groupId, index, index + 1, 0)[0]!.data), `wrong: entry ${index}`)
  deepStrictEqual(raftLog.mismatches?.(), [], "wrong: the log reports a lost write")
}

const check =
  (kind: string): Check =>
  (sandbox, acked) =>
    Effect.gen(function* () {
      const store = yield* open(kind, sandbox.root, () => 1)
      checkRows(store.engine, acked("batch"))
      checkEntries(store.raftLog, acked("entry"))
      yield* round(store, true, () => undefined)
      checkRows(store.engine, acked("batch") + 1)
    }).pipe(Effect.scoped, Effect.runPromise)

export const tinyLimits = (kind: string): Scenarios => {
  const scenario: Scenario = {
    steps: [serve(kind, 1, 30, "kill"), serve(kind, 2, 30, "kill"), serve(kind, 3, 15, "close")],
    check: check(kind),
    reaches: /synced .*raft.journal1/,
    share: 20
  }
  return {
    "tiny-limits": scenario,
    "reused-journals": {
      ...scenario,
      focus: /^synced .*journal. with a new head/,
      losses: losses.filter(({ bytes }) => bytes === "sectors")
    }
  }
}
