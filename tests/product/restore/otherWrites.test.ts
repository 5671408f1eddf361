/** A write during a restore must reach the archive that the restored database continues. */

import { expect, test } from "bun:test"
import { join } from "node:path"
import { restoreAt } from "@reefkv/backup"
import { makeEmbeddedClient, openStore as openByteStore } from "@reefkv/embedded"
import { Effect } from "effect"
import { trackOwnWrites } from "../../../packages/backup/src/endpoint/ownWrites.ts"
import { decodeRestored } from "../../../packages/backup/src/writer/takeover.ts"
import { makeDatabase } from "../../../packages/database/src/database/makeDatabase.ts"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { scratch } from "../salvage/support.ts"
import { useVirtualTime } from "../virtualTime.ts"
import { inWorld, keysAt, openStore, startWriter, typesOf } from "../writerWorld.ts"

useVirtualTime()

const rows = collection("rows", { key: [String], value: unchecked() })
const quiet = { onEvent() {} }

test.each([
  ["nothing", {}],
  ["a raw key", {}],
  ["a row", {}],
  ["a row", { restoreIfEmpty: true }],
  ["a row", { durable: true }]
])("a program writes %s during db.restore, and continues the archive with %j", async (what, options) => {
  using files = scratch()
  const [to, directory] = [join(files.root, "archive"), join(files.root, "db")]
  {
    await using old = await open({ ...quiet, backup: { to } })
    await old.in(rows).put("base", 1)
    await old.flushBackup()
    await old.in(rows).putMany(Array.from({ length: 600 }, (_, id) => [`log ${id}`, id]))
  }
  {
    await using db = await open(directory, quiet)
    // Like a program of the previous release, this one does not refuse a half-restored database.
    await using other = makeDatabase(await openByteStore({ directory }), { ...quiet, leaseMs: 100 })
    let writing: Promise<unknown> | undefined
    const onProgress = ({ step }) => {
      if (step !== "log" || what === "nothing") return
      writing ??= what === "a row" ? other.in(rows).put("during", 1) : other.raw.put("during", "1")
    }
    await db.restore(to, { onProgress })
    await writing
    await db.in(rows).put("after", 1)
  }
  const events: Array<string> = []
  await using db = await open(directory, { backup: { to, ...options }, onEvent: ({ type }) => events.push(type) })
  await db.flushBackup()
  await using copy = await open(quiet)
  await copy.restore(to)
  expect(await copy.in(rows).count()).toBe(what === "a row" ? 603 : 602)
  expect((await copy.raw.get("during")) !== undefined).toBe(what === "a raw key")
  expect(events.includes("backup-gap")).toBe(what === "a row")
})

test("a copy whose other writes have left no difference follows the holder as a standby", async () => {
  using files = scratch()
  const [to, directory] = [join(files.root, "archive"), join(files.root, "db")]
  const options = { ...quiet, backup: { to, restoreIfEmpty: true } }
  await using old = await open(options)
  await old.in(rows).put("before", 1)
  await old.flushBackup()
  {
    await using db = await open(directory, quiet)
    await using store = await openByteStore({ directory })
    await store.transaction((tx) => tx.delete("absent"))
    await db.restore(to)
  }
  await old.in(rows).put("after", 1)
  await old.flushBackup()
  await using db = await open(directory, options)
  await db.flushBackup()
  await Promise.all([db.in(rows).put("own", 1), old.close()])
  expect(await db.in(rows).count()).toBe(3)
})

test(
  "a row written during a transaction of the restore still counts after that transaction",
  inWorld(function* () {
    const clients = yield* makeEmbeddedClient({})
    const { isOnlyWriter, txn } = trackOwnWrites(clients.txn, clients.embedded)
    const put = (key: string) => (tx) => Effect.sync(() => tx.put(Buffer.from(key), Buffer.from("1")))
    yield* txn.transaction(put("first"))
    expect(isOnlyWriter()).toBe(true)
    yield* txn.transaction((tx) => Effect.andThen(clients.txn.transaction(put("other")), put("second")(tx)))
    expect(isOnlyWriter()).toBe(false)
  })
)

const isRestoreMark = ({ text }) => decodeRestored(text) !== undefined

const uncounted = {
  *"a restore through an endpoint that cannot count"(archive, copy) {
    yield* restoreAt(archive, { ...copy.endpoint, isOnlyWriter: undefined })
    // Releases up to 0.10 would continue the log at any real timestamp.
    const marks = (yield* copy.endpoint.records.list("log/")).flatMap(({ text }) => decodeRestored(text) ?? [])
    expect(marks.map(({ endTs }) => endTs)).toEqual([0n])
  },
  *"a resumed restore"(archive, copy) {
    const target = copy.endpoint
    const update = (changes) =>
      changes.put?.some(isRestoreMark) ? Effect.fail("crash") : target.records.update(changes)
    const records = { ...target.records, update }
    expect(yield* Effect.flip(restoreAt(archive, { ...target, records }))).toBe("crash")
    yield* restoreAt(archive, target)
  },
  *"a restore by 0.10"(archive, copy) {
    const target = copy.endpoint
    const asOf010 = ({ name, text }) => ({ name, text: text.replace('"mayHaveOtherWrites":false,', "") })
    const update = (changes) => target.records.update({ ...changes, put: changes.put?.map(asOf010) })
    yield* restoreAt(archive, { ...target, records: { ...target.records, update } })
  }
}

for (const [name, restore] of Object.entries(uncounted)) {
  test(
    `a new base follows ${name}`,
    inWorld(function* ({ archive, store }) {
      yield* store.write({ a: "1" })
      const old = yield* startWriter(store, archive)
      yield* Effect.andThen(old.flush, old.close)
      const copy = yield* openStore()
      yield* restore(archive, copy)
      const next = yield* startWriter(copy, archive)
      yield* next.flush
      expect([typesOf(next), yield* keysAt(archive)]).toEqual([["gap", "base"], { a: "1" }])
    })
  )
}
