/**
 * Crashes of a RocksDB store. The files of an open store are copied, as a power loss leaves them, and the copy is opened.
 * The copy has RocksDB's files up to some flush, and the journal. journal.test.ts also damages the journal.
 */
import { expect, test } from "bun:test"
import { join } from "node:path"
import {
  bytes,
  type CrashStore,
  copyRunningStore,
  crashSuite,
  dumpLog,
  dumpView,
  runScoped
} from "@reefkv/engine/testing"
import { Effect, Exit, Scope } from "effect"
import { isHunt } from "../../../scripts/sample.ts"
import { makeRocksdbStore, type RocksdbStore } from "../src/store.ts"
import { newPath, temporaryDirectory } from "./temporary.ts"

const makeCrashStore = Effect.fnUntraced(function* (writeBufferBytes: number) {
  const root = yield* temporaryDirectory
  const storeScope = yield* Scope.Scope
  let life = 0
  let directory = join(root, "0")
  let scope: Scope.Closeable | undefined
  const open = Effect.gen(function* () {
    scope = yield* Scope.fork(storeScope)
    return yield* Scope.provide(makeRocksdbStore({ directory, writeBufferBytes }), scope)
  })
  const close = Effect.suspend(() => {
    const closing = scope
    scope = undefined
    return closing === undefined ? Effect.void : Scope.close(closing, Exit.void)
  })
  const crash = () =>
    Effect.suspend(() => {
      const next = join(root, String(++life))
      copyRunningStore(directory, next)
      directory = next
      return close
    })
  yield* Effect.addFinalizer(() => close)
  const store: CrashStore = { open, crash, close }
  return store
})

if (isHunt) crashSuite("rocksdb", { make: makeCrashStore(32 * 1024 * 1024), runs: 0.5 })
crashSuite("rocksdb with a flush every few writes", { make: makeCrashStore(16 * 1024), runs: 0.5 })

const numberOf = (found: Uint8Array | undefined): number =>
  found === undefined ? 0 : (found[0]! << 16) | (found[1]! << 8) | found[2]!

test("kill -9: all that was written is there, in whole batches", async () => {
  await runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      let known = 0
      for (let life = 0; life < 3; life++) {
        const printed = yield* Effect.promise(() => killed(directory, known + 40))
        const check = ({ engine, raftLog }: RocksdbStore) =>
          Effect.sync(() => {
            const last = numberOf(engine.latest.get("raft", bytes(1)))
            expect(last).toBeGreaterThanOrEqual(printed.last)
            expect(dumpView(engine.latest).length).toBe(last === 0 ? 0 : last + 1)
            expect(raftLog.group(1)!.lastIndex).toBeGreaterThanOrEqual(printed.last)
            expect(dumpLog(raftLog).length).toBeGreaterThan(0)
            known = last
          })
        yield* Effect.scoped(Effect.flatMap(makeRocksdbStore({ directory }), check))
      }
      expect(known).toBeGreaterThan(0)
    })
  )
}, 120_000)

/** Runs killedStore.ts until it has printed this number, and kills it. */
const killed = async (
  directory: string,
  until: number
): Promise<{ readonly synced: number; readonly last: number }> => {
  const child = Bun.spawn([process.execPath, join(import.meta.dir, "killedStore.ts"), directory], {
    stdout: "pipe",
    stderr: "inherit"
  })
  const printed = { synced: 0, last: 0 }
  let text = ""
  const decoder = new TextDecoder()
  for await (const chunk of child.stdout) {
    text += decoder.decode(chunk, { stream: true })
    const lines = text.split("\n")
    text = lines.pop()!
    for (const line of lines) {
      const [what, n] = line.split(" ")
      if (what === "synced") printed.synced = Number(n)
      printed.last = Number(n)
    }
    if (printed.last >= until) break
  }
  child.kill("SIGKILL")
  await child.exited
  return printed
}
