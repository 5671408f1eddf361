/** `close()` reports a failed sync, and still releases the directory with all acknowledged writes. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { watchSyncs } from "../../../packages/base/src/disk/testing.ts"
import { mapEngine } from "../../../packages/engine/test/mapEngine.ts"
import { type Database, KvError, type OpenOptions, open } from "../../../packages/reefkv/src/index.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-sync-"))
afterAll(() => rmSync(root, { recursive: true }))

const expectReport = async (engine: OpenOptions["engine"], breakDisk: (db: Database) => unknown): Promise<void> => {
  const options = { directory: mkdtempSync(join(root, "db-")), engine, onEvent: () => {} }
  const db = await open(options)
  await db.raw.put("key", "value")
  await breakDisk(db)
  const error = await db.close().catch((cause) => cause)
  expect(error).toBeInstanceOf(KvError)
  expect([error.reason, error.message]).toEqual(["refused", expect.stringContaining("the sync failed")])
  await using again = await open(options)
  expect(new TextDecoder().decode(await again.raw.get("key"))).toBe("value")
}

test.each([
  ["sqlite", "store/data.db-wal"],
  ["sqlite", "store/raft.db-wal"],
  ["sqlite", "scheduler/data.db-wal"],
  ["rocksdb", "store/raft/raft.db-wal"],
  ["rocksdb", "store/format.next.creating"]
])("%s: the sync of %s fails in the close", async (engine, file) => {
  using syncs = watchSyncs()
  await expectReport(engine, () => syncs.failOnce(({ path }) => path.endsWith(join(file))))
})

test.each(["sqlite", "rocksdb"])("%s: a sync has failed before the close", async (engine) => {
  using syncs = watchSyncs()
  await expectReport(engine, async (db) => {
    syncs.failOnce(({ path }) => path.endsWith("raft.journal0"))
    expect(await db.raw.put("other", "value").catch((cause) => cause)).toBeInstanceOf(KvError)
  })
})

test("the sync of a custom engine fails", async () => {
  const faults: Array<Error> = []
  const engine = mapEngine(({ sync }) => ({ sync: () => (faults.length > 0 ? Promise.reject(faults.pop()) : sync()) }))
  await expectReport(engine, () => faults.push(new Error("the sync failed")))
})
