/**
 * The program of failedReads.system.test.ts. Each round uses a store at the path whose reads strace fails. It then moves the store
 * to a healthy path, and checks it there. Prints how many rounds have seen an error.
 */
import { renameSync } from "node:fs"
import { join } from "node:path"
import { EngineError, verifyRows, WriteBatch } from "@reefkv/engine"
import { copyRunningStore } from "@reefkv/engine/testing"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import { Cause, Effect, Exit, Logger } from "effect"
import { makeRocksdbStore } from "../src/store.ts"

const [kind, root, rounds] = process.argv.slice(2)
const failing = join(root, "failing")
let healthy = join(root, "healthy")
const open = (directory: string, hasThreads = false) =>
  kind === "sqlite"
    ? makeSqliteStore({ directory, checkpointWorker: hasThreads, syncThread: false })
    : makeRocksdbStore({ directory, syncThread: hasThreads })

const keyOf = (n: number) => Buffer.from(`key${String(n).padStart(5, "0")}`)
const keys = 1_500
const everything = { start: new Uint8Array(0), end: new Uint8Array(0), limit: Infinity }
const assert = (isTrue: boolean, message: string) => {
  if (!isTrue) throw new Error(message)
}

/** Step `n` deletes a range, writes scattered rows, and appends entry `n` to the log. `states[n]` has the rows after it. */
const states: Array<Map<string, string>> = [new Map()]
const batchOf = (n: number): WriteBatch => {
  const rows = new Map(states[n - 1])
  const from = (n * 211) % keys
  const batch = new WriteBatch().deleteRange("default", keyOf(from), keyOf(from + 200))
  for (let i = from; i < from + 200; i++) rows.delete(String(keyOf(i)))
  for (let i = n % 7; i < keys; i += n === 1 ? 1 : 7) {
    const value = `${n} ${Bun.hash(`${n} ${i}`)} `.repeat(i % 100 === 0 ? 300 : 3)
    batch.put("default", keyOf(i), Buffer.from(value))
    rows.set(String(keyOf(i)), value)
  }
  states[n] = rows
  return batch
}
const entryOf = (index: number) => ({ index, term: 1, kind: 0, data: Buffer.alloc(1_500, index) })
const hasRows = (view, n: number): boolean => {
  const rows = new Map<string, string>()
  view.scan("default", everything, (key, value) => void rows.set(String(Buffer.from(key)), String(Buffer.from(value))))
  return Bun.deepEquals(rows, states[n])
}
const hasEntries = (raftLog, last: number): boolean =>
  last === 0 ||
  raftLog.entries(1, 1, last + 1, Infinity).filter(({ data, index }) => entryOf(index).data.equals(data)).length ===
    last

const acknowledged = { step: 0, entry: 0 }
const step = Effect.fnUntraced(function* ({ engine, raftLog }) {
  yield* raftLog.append([{ groupId: 1, entries: [entryOf(acknowledged.entry + 1)] }])
  acknowledged.entry++
  yield* engine.write(batchOf(acknowledged.step + 1), { sync: true })
  acknowledged.step++
})

const failedRounds = new Set<number>()
/** An EngineError is a correct answer to a failed read. */
const mayFail = (round: number, work) =>
  Effect.map(Effect.exit(work), (exit) => {
    if (Exit.isSuccess(exit)) return true
    const error = Cause.squash(exit.cause)
    if (!(error instanceof EngineError)) throw error
    assert(
      error.reason !== "corrupt" || error.isUnreadable === true,
      `a failed read was taken for damage: ${error.message}`
    )
    failedRounds.add(round)
    return false
  })

const useFailing = Effect.fnUntraced(function* (round: number) {
  const store = yield* open(failing, round % 8 === 7)
  const { engine, raftLog } = store
  const attempt = (work) => mayFail(round, work)
  yield* attempt(Effect.sync(() => assert(hasRows(engine.latest, acknowledged.step), "a scan has wrong rows")))
  yield* attempt(Effect.sync(() => assert(hasEntries(raftLog, acknowledged.entry), "the log has wrong entries")))
  yield* attempt(
    Effect.flatMap(verifyRows(engine, { families: ["default"] }), (found) => Effect.forEach(found, Effect.fail))
  )
  yield* attempt(engine.checkPages ?? Effect.void)
  yield* step(store)
  yield* attempt(engine.flush ?? Effect.void)
  const isRight = (view) => assert(hasRows(view, acknowledged.step), "a snapshot has wrong rows")
  yield* attempt(Effect.scoped(Effect.map(engine.snapshot, isRight)))
  yield* attempt(Effect.andThen(engine.reclaim, raftLog.reclaim))
}, Effect.scoped)

/** With `crashes`, the next round starts with journals and write-ahead logs. */
const useHealthy = Effect.fnUntraced(function* (round: number, crashes: boolean) {
  const store = yield* open(healthy)
  const { engine, raftLog } = store
  const last = raftLog.group(1)?.lastIndex ?? 0
  assert(last >= acknowledged.entry && hasEntries(raftLog, last), "the log has lost entries")
  acknowledged.entry = last
  if (!hasRows(engine.latest, acknowledged.step)) assert(hasRows(engine.latest, ++acknowledged.step), "rows are wrong")
  const found = [...(yield* verifyRows(engine)), ...(raftLog.mismatches?.() ?? [])]
  assert(found.length === 0, `damage remains: ${found[0]?.message}`)
  yield* engine.checkPages ?? Effect.void
  yield* step(store)
  if (!crashes) return
  yield* Effect.andThen(engine.flush ?? Effect.void, step(store))
  copyRunningStore(healthy, join(root, `crashed${round}`))
  healthy = join(root, `crashed${round}`)
}, Effect.scoped)

await Effect.gen(function* () {
  yield* useHealthy(0, false)
  for (let round = 1; round <= Number(rounds); round++) {
    renameSync(healthy, failing)
    yield* mayFail(round, useFailing(round))
    renameSync(failing, healthy)
    yield* useHealthy(round, round % 2 === 0)
  }
}).pipe(Effect.provide(Logger.layer([])), Effect.runPromise)
console.log(failedRounds.size)
