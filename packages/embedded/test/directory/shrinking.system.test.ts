/** The engine replaces `data.db` by a smaller copy. An embedded store must tell that from a deletion by its user. */
import { Database } from "bun:sqlite"
import { afterAll, expect, test } from "bun:test"
import { copyFileSync, mkdtempSync, renameSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { open } from "../../src/clients/open.ts"
import { noticeDeletion } from "../../src/directory/noticeDeletion.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-shrinking-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))

/** A closed store as the release 646aee5a leaves it: a third of the file is free, and only a copy can give that back. */
const withFreePages = async (name) => {
  const directory = join(root, name)
  const kv = await open(directory)
  for (let i = 0; i < 10; i++) await kv.put(`kept/${i}`, new Uint8Array(1_000_000).fill(i))
  await kv.close()
  const file = join(directory, "store", "data.db")
  const db = new Database(file)
  db.exec("PRAGMA auto_vacuum = NONE; VACUUM")
  db.exec("CREATE TABLE filler AS SELECT zeroblob(5000000); DROP TABLE filler; PRAGMA wal_checkpoint(TRUNCATE)")
  db.close()
  return { directory, file, inode: statSync(file).ino }
}

test("the engine's own copy is no deletion, and a later replacement by the user is one", async () => {
  const { directory, file, inode } = await withFreePages("steps")
  const steps = Effect.gen(function* () {
    const { engine } = yield* makeSqliteStore({ directory: join(directory, "store") })
    const noticed = yield* Effect.forkScoped(noticeDeletion(engine), { startImmediately: true })
    for (let step = 0; step < 20; step++) yield* engine.reclaim
    expect(statSync(file).ino).not.toBe(inode)
    yield* TestClock.adjust("5 seconds")
    expect(noticed.pollUnsafe()).toBeUndefined()

    copyFileSync(file, `${file}.mine`)
    renameSync(`${file}.mine`, file)
    yield* TestClock.adjust("1 second")
    expect(yield* Fiber.join(noticed)).toBe(`${file} was deleted, moved or replaced while the store was open`)
  })
  await Effect.runPromise(steps.pipe(Effect.scoped, Effect.provide(TestClock.layer())))
}, 120_000)

test("a copy does not overwrite a file that the user has put in the place of data.db", async () => {
  const { directory, file } = await withFreePages("overwritten")
  const steps = Effect.gen(function* () {
    const { engine } = yield* makeSqliteStore({ directory: join(directory, "store") })
    copyFileSync(file, `${file}.mine`)
    renameSync(`${file}.mine`, file)
    const { ino } = statSync(file)
    for (let step = 0; step < 20; step++) expect(yield* engine.reclaim).toBe("idle")
    expect([statSync(file).ino, engine.lostFile?.()]).toEqual([ino, file])
  })
  await Effect.runPromise(Effect.scoped(steps))
}, 120_000)

test("after the file has shrunk, a second open in this thread shares the running store", async () => {
  const { directory, file, inode } = await withFreePages("shared")
  await using first = await open(directory)
  while (statSync(file).ino === inode) await Bun.sleep(20)
  await using second = await open(directory)
  expect(second.embedded.parts[0]).toBe(first.embedded.parts[0])
  expect((await second.get("kept/9"))?.[0]).toBe(9)
}, 120_000)
