/** A database is copied over other files. Each piece of advice in a refusal is followed. */
import { expect, test } from "bun:test"
import { cpSync, rmSync, statSync, truncateSync } from "node:fs"
import { join } from "node:path"
import { copyRunningStore } from "@reefkv/engine/testing"
import { awaitCondition, commandOf, directoryBytes, makeWorkplace } from "@reefkv/node/testing"
import { Effect } from "effect"
import { WriteBatch } from "../../../packages/engine/src/index.ts"
import { connect } from "../../../packages/engine-sqlite/src/file/connection.ts"
import { makeSqliteEngine } from "../../../packages/engine-sqlite/src/index.ts"
import { readInfo } from "../../../packages/engine-sqlite/src/info/readInfo.ts"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"

const orders = collection("orders", { key: [Number], value: unchecked() })
const rows = (first: number) => Array.from({ length: 200 }, (_, i) => [[first + i], `order ${i} `.repeat(30)])
const insert = async (directory: string, first: number, options = {}) => {
  await using db = await open(directory, options)
  await db.in(orders).putMany(rows(first))
}
const countIn = async (directory: string, options = {}) => {
  await using db = await open(directory, options)
  await db.backup(`${directory}.backup`)
  return await db.in(orders).count()
}
const expectRefusal = async (directory: string, message: RegExp, options = {}) => {
  const before = directoryBytes(directory)
  await expect(open(directory, options)).rejects.toMatchObject({
    code: "damaged",
    message: expect.stringMatching(message)
  })
  expect(directoryBytes(directory)).toEqual(before)
}
/** Returns the number of rows in the new directory. */
const salvaged = async (directory: string) => {
  const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
  const { exitCode, stderr } = Bun.spawnSync([
    ...commandOf(main),
    "ctl",
    "--data",
    directory,
    "salvage",
    `${directory}.new`
  ])
  expect([0, 4], stderr.toString()).toContain(exitCode)
  return await countIn(`${directory}.new`)
}
/** Each `data.db` has a checkpointed mark. Reads a copy, because a reader would hold back the checkpoint. */
const expectOpenMarks = (directory: string) => {
  const copy = `${directory}.marks`
  rmSync(copy, { recursive: true, force: true })
  copyRunningStore(directory, copy)
  for (const path of new Bun.Glob("*/data.db").scanSync({ cwd: copy, absolute: true })) {
    expect(statSync(`${path}-wal`).size, path).toBe(0)
    const file = connect(path, { cacheBytes: 0, readonly: false })
    const { neededRecord } = readInfo(file).progress
    file.close()
    expect(neededRecord, path).toBeGreaterThan(0)
  }
}

test.each(["sqlite", "rocksdb"])("a database on %s moves in two passes", async (engine) => {
  await using workplace = makeWorkplace()
  const [from, to] = ["from", "to"].map((name) => join(workplace.directory, name))
  await insert(from, 0, { engine })
  const db = await open(from, { engine })
  await db.in(orders).putMany(rows(200))
  // The store writes its mark when it compacts these rows out of its log, which syncs the data journal.
  await awaitCondition("the marks of the open store", () => expectOpenMarks(from) ?? true)
  copyRunningStore(from, to)
  await db.in(orders).putMany(rows(400))
  await db.close()
  cpSync(from, to, { recursive: true })
  expect(await countIn(to, { engine })).toBe(600)
})

test.each(["store", "scheduler"])("a leftover log in the folder %s is named, and can be deleted", async (folder) => {
  await using workplace = makeWorkplace()
  const [from, to] = ["from", "to"].map((name) => join(workplace.directory, name))
  await insert(from, 0)
  const copyAfterFlush = Effect.gen(function* () {
    const engine = yield* makeSqliteEngine({ directory: join(from, folder) })
    // A checkpoint empties a log of one page, so the last flush must change a block.
    const key = Uint8Array.of(0)
    for (const batch of [new WriteBatch().put("default", key, key), new WriteBatch().delete("default", key)]) {
      yield* engine.write(batch, { sync: true })
      yield* engine.flush
    }
    copyRunningStore(from, to)
  })
  await Effect.runPromise(Effect.scoped(copyAfterFlush))
  await insert(from, 200)
  cpSync(from, to, { recursive: true })
  await expectRefusal(to, new RegExp(`delete ${join(to, folder, "data.db-wal")} if .* Otherwise .* salvage`))
  rmSync(join(to, folder, "data.db-wal"))
  expect(await countIn(to)).toBe(400)
})

test("a database whose log has lost its end can be salvaged", async () => {
  await using workplace = makeWorkplace()
  const [from, to] = ["from", "to"].map((name) => join(workplace.directory, name))
  const wal = join("store", "data.db-wal")
  await insert(from, 0)
  const loseLastFlush = Effect.gen(function* () {
    const engine = yield* makeSqliteEngine({ directory: join(from, "store"), checkpointWorker: false })
    const flush = () =>
      Effect.andThen(engine.write(new WriteBatch().delete("default", Uint8Array.of(0)), { sync: true }), engine.flush)
    // The viewer keeps both flushes in one log.
    const viewer = connect(join(from, "store", "data.db"), { cacheBytes: 0, readonly: false })
    viewer.exec("BEGIN; SELECT * FROM store_info")
    yield* flush()
    const { size } = statSync(join(from, wal))
    yield* flush()
    viewer.exec("ROLLBACK; PRAGMA wal_checkpoint(PASSIVE)")
    viewer.close()
    copyRunningStore(from, to)
    truncateSync(join(to, wal), size)
  })
  await Effect.runPromise(Effect.scoped(loseLastFlush))
  await expectRefusal(to, /data\.db-wal does not fit .* Otherwise .* salvage/)
  expect(await salvaged(to)).toBe(200)
})

test("an older copy without data.durable is put back over RocksDB", async () => {
  await using workplace = makeWorkplace()
  const options = { engine: "rocksdb" }
  const [directory, kept] = ["data", "kept"].map((name) => join(workplace.directory, name))
  await insert(directory, 0, options)
  cpSync(directory, kept, { recursive: true, filter: (path) => !path.endsWith("data.durable") })
  await insert(directory, 200, options)
  cpSync(kept, directory, { recursive: true })
  const file = join(directory, "store", "data.durable")
  await expectRefusal(
    directory,
    new RegExp(`older copy .* leftover .* delete ${file}\\. Otherwise .* MANIFEST .* salvage`),
    options
  )
  expect(await salvaged(directory)).toBe(200)
  rmSync(file)
  expect(await countIn(directory, options)).toBe(200)
})
