import { afterAll, expect, test } from "bun:test"
import { appendFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { collection, open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-backup-"))
afterAll(() => rmSync(root, { recursive: true }))
let folders = 0
const newFolder = () => join(root, `${++folders}`)

const users = collection("users", { key: [Number], value: unchecked(), unique: ["email"] })
const mails = queue("mails", { value: unchecked() })

test("a backup and the changes since have rows, indexes, counters, messages, raw keys and TTLs", async () => {
  await using db = await open()
  await db.in(users).put([1], { email: "ada@x.org" })
  await db.in(users).put([2], { email: "bob@x.org" })
  await db.in(users).put([3], { email: "guest@x.org" }, { ttl: "1h" })
  await db.raw.put("raw", "bytes", { ttlSeconds: 3_600 })
  const [first, second] = [newFolder(), newFolder()]
  await db.backup(first)
  await db.in(users).delete([2])
  await db.add(["visits"], 7n)
  await db.in(mails).send("hello")
  await db.backup(second, { since: first })

  await using copy = await open()
  await copy.restore(second)
  const emails = async () => (await copy.in(users).list().toArray()).map(([, { email }]) => email)
  expect(await emails()).toEqual(["ada@x.org", "guest@x.org"])
  await expect(copy.in(users).insert([4], { email: "ada@x.org" })).rejects.toMatchObject({ reason: "taken" })
  expect([await copy.total(["visits"]), await copy.raw.getString("raw")]).toEqual([7n, "bytes"])
  expect(await new Promise((resolve) => copy.in(mails).consume(({ value }) => resolve(value)))).toBe("hello")
  advanceClock(copy, "2h")
  expect([await emails(), await copy.raw.get("raw")]).toEqual([["ada@x.org"], undefined])
})

test("a restore creates the folder for its progress", async () => {
  await using db = await open()
  await db.add(["visits"], 7n)
  const backup = newFolder()
  await db.backup(backup)
  await using copy = await open()
  await copy.restore(backup, { progressDir: join(newFolder(), "progress") })
  expect(await copy.total(["visits"])).toBe(7n)
})

test("a backup beside transfers has the sum of one moment", async () => {
  await using db = await open()
  await db.add([0], 100n)
  let isOver = false
  const transfers = (async () => {
    for (let to = 1; !isOver; to++)
      await db.transaction((tx) => Promise.all([tx.add([to - 1], -100n), tx.add([to], 100n)]))
  })()
  const folder = newFolder()
  const { keys } = await db.backup(folder)
  isOver = true
  await transfers
  await using copy = await open()
  expect(await copy.restore(folder)).toEqual({ keys })
  const totals = await Promise.all(Array.from({ length: keys }, (_, i) => copy.total([i])))
  expect(totals.reduce((sum, one) => sum + one)).toBe(100n)
})

test("what cannot be done is a KvError with the cause, and changes nothing", async () => {
  await using db = await open()
  await db.in(users).put([1], { email: "ada@x.org" })
  const folder = newFolder()
  await db.backup(folder)
  const refusal = (text: RegExp, reason = "refused") => ({
    _tag: "KvError",
    reason,
    message: expect.stringMatching(text)
  })
  await expect(db.backup(folder)).rejects.toMatchObject(refusal(/holds a complete backup/))
  await expect(db.backup(undefined)).rejects.toMatchObject(refusal(/path of a folder/, "invalid-argument"))
  await expect(db.restore(folder)).rejects.toMatchObject(refusal(/the database is not empty/))
  await using other = await open()
  await expect(other.backup(newFolder(), { since: folder })).rejects.toMatchObject(refusal(/belongs to another/))
  appendFileSync(
    join(
      folder,
      readdirSync(folder).find((name) => name.endsWith(".txn"))
    ),
    "x"
  )
  await expect(other.restore(folder)).rejects.toMatchObject(refusal(/is damaged/))
  expect(await other.in(users).count()).toBe(0)
})

test("a half-restored directory refuses all calls but its restore", async () => {
  await using db = await open()
  await db.in(users).put([1], { email: "ada@x.org" })
  const [backup, other, directory] = [newFolder(), newFolder(), newFolder()]
  await db.backup(backup)
  await db.backup(other)
  const openTarget = () => open(directory)
  const cut = await openTarget()
  const onProgress = ({ done, step }) => void (step === "base" && done > 1 && cut.close())
  await expect(cut.restore(backup, { onProgress })).rejects.toMatchObject({ reason: "closed" })
  await cut.close()
  await using half = await openTarget()
  await using beside = await openTarget()
  for (const call of [
    () => half.in(users).get(1),
    () => half.in(users).count(),
    () => half.in(users).put([2], { email: "eve@x.org" }),
    () => half.transaction((tx) => tx.in(users).get(1)),
    () => half.snapshot().in(users).get(1),
    () => half.add(["visits"], 1n),
    () => half.total(["visits"]),
    () => half.lock(["job"], { ttl: "5s" }, () => {}),
    () => half.deleteExpired(users),
    () => half.raw.get("k"),
    () => half.raw.put("k", "v"),
    () => half.raw.scan().toArray()
  ]) {
    await expect(Promise.try(call)).rejects.toMatchObject({ reason: "refused", code: "half-restored" })
  }
  for (const call of [() => half.backup(newFolder()), () => half.restore(other)]) {
    await expect(Promise.try(call)).rejects.toMatchObject({
      reason: "refused",
      message: expect.stringContaining(`its restore from ${backup} is not finished`)
    })
  }
  await half.restore(backup)
  expect([await half.in(users).count(), await half.raw.get("k")]).toEqual([1, undefined])
  // A database that has not run the restore itself notices its end.
  expect(await beside.in(users).count()).toBe(1)
})

test("timestamps after a restore are above those of a backup whose clock was ahead", async () => {
  await using db = await open()
  advanceClock(db, "30d")
  const folder = newFolder()
  const { timestamp } = await db.backup(folder)
  await using copy = await open()
  await copy.restore(folder)
  expect(await copy.transaction((tx) => tx.timestamp())).toBeGreaterThan(timestamp)
})

test("a backup with a key hides its data, and is restored only with that key", async () => {
  await using db = await open()
  await db.in(users).put([1], { email: "ada@x.org" })
  const [folder, key] = [newFolder(), "ab".repeat(32)]
  await db.backup(folder, { key })
  const stored = readdirSync(folder).map((name) => readFileSync(join(folder, name), "latin1"))
  expect(stored.join()).not.toMatch(/ada@x.org|timestamp/)
  await using copy = await open()
  await expect(copy.restore(folder)).rejects.toThrow("encrypted")
  await expect(copy.restore(folder, { key: "cd".repeat(32) })).rejects.toThrow("key")
  await copy.restore(folder, { key })
  expect(await copy.in(users).count()).toBe(1)
})

test("a mistyped URL and a closed database create no folder", async () => {
  const db = await open()
  await using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response(null, { status: 403 }) })
  await expect(db.backup(join("s3://bucket", "monday"), { s3: { endpoint: server.url.origin } })).rejects.toThrow(
    "s3://bucket"
  )
  await db.close()
  const folder = newFolder()
  await expect(db.backup(folder)).rejects.toMatchObject({ reason: "closed" })
  expect([existsSync("s3:"), existsSync(folder)]).toEqual([false, false])
})

test("advanceClock refuses what is no duration, and what is no embedded database", async () => {
  await using db = await open()
  expect(() => advanceClock(db, 5)).toThrow('must be a duration like "500ms"')
  expect(() => advanceClock({ raw: {} }, "1s")).toThrow("it needs a database from `open`")
})

test("a backup from before a migration that lower-cases a unique address can be converted", async () => {
  const migrations = [({ email }) => ({ email: email.toLowerCase() })]
  const lowered = collection("users", { key: [Number], value: unchecked(), unique: ["email"], migrations })
  const folder = newFolder()
  await using db = await open()
  await db.in(users).putMany(["Ada@x.org", "ADA@x.org"].map((email, id) => [id, { email }]))
  await db.backup(folder)

  await using copy = await open()
  await copy.restore(folder)
  const table = copy.in(lowered)
  expect(await table.by("email", "ada@x.org").keys()).toEqual([[0], [1]])
  await expect(table.insert(2, { email: "bob@x.org" })).rejects.toMatchObject({ reason: "other-shape" })
  await expect(copy.indexed(lowered)).rejects.toThrow("users[1]: the row [0] has the same email")
  await copy.in(users).put(1, { email: "Eve@x.org" })
  await copy.indexed(lowered)
  await expect(table.insert(2, { email: "eve@x.org" })).rejects.toMatchObject({ reason: "taken" })
  await table.insert(2, { email: "bob@x.org" })
  expect(await copy.checkIndexes(lowered)).toMatchObject({ rows: 3, entries: 3, faults: 0 })
})
