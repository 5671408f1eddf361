import { afterAll, expect, test } from "bun:test"
import { appendFileSync, mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { collection, open, queue, unchecked } from "../src/index.ts"
import { advanceClock } from "../src/testing.ts"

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
  await expect(other.backup(newFolder(), { since: folder })).rejects.toMatchObject(refusal(/of another database/))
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

test("advanceClock refuses what is no duration, and what is no embedded database", async () => {
  await using db = await open()
  expect(() => advanceClock(db, 5)).toThrow('must be a time like "500ms"')
  expect(() => advanceClock({ raw: {} }, "1s")).toThrow("it needs a database from `open`")
})
