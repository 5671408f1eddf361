/** The tests of an application, for vitest and jest, each with and without jsdom. `timers` is `vi` or `jest`. */
const { mkdtempSync, rmSync, statSync } = require("node:fs")
const { tmpdir } = require("node:os")
const { join } = require("node:path")

module.exports = ({ reefkv, sql, testing, timers, test, expect, beforeEach, afterEach }) => {
  const { CollectionError, collection, open, queue, unchecked } = reefkv
  const rows = collection("rows", { key: [String], value: unchecked(), unique: ["email"] })
  const files = collection("files", { key: [Uint8Array], value: unchecked() })
  const mails = queue("mails", { value: unchecked() })
  const db = testing.databaseForEachTest({ beforeEach, afterEach })
  afterEach(() => void timers.useRealTimers())

  test("values come back as the test's own classes", async () => {
    const value = { date: new Date(5), map: new Map([[1, 2]]), set: new Set([1]), bytes: Uint8Array.of(1), big: 2n }
    await db.in(rows).put(["a"], value)
    expect(await db.in(rows).get("a")).toStrictEqual(value)
    const { mtime } = statSync(tmpdir())
    await db.in(files).put([Buffer.from("key")], { mtime, content: Buffer.from("text") })
    const [[[key], found]] = await db.in(files).list().toArray()
    expect([[...key], found.mtime.getTime(), String(found.content)]).toEqual([[107, 101, 121], mtime.getTime(), "text"])
    await db.raw.put(Buffer.from("raw"), Buffer.from("bytes"))
    expect(await db.raw.getString("raw")).toBe("bytes")
  })

  test("SQL answers, also with fake timers", async () => {
    timers.useFakeTimers()
    await db.in(files).put([Uint8Array.of(1)], new Date(5))
    const query = sql.openSql(db, [files])
    const found =
      await query`select hex(_key) as hex from files where value = ${new Date(5)} and _key = ${Buffer.of(1)}`
    expect(found).toStrictEqual([{ hex: "01" }])
  })

  test("errors have their classes", async () => {
    await db.in(rows).insert(["a"], { email: "ada@x.org" })
    await expect(db.in(rows).insert(["b"], { email: "ada@x.org" })).rejects.toBeInstanceOf(CollectionError)
  })

  test("with fake timers, a directory is opened, written, closed and opened again", async () => {
    timers.useFakeTimers()
    const directory = mkdtempSync(join(tmpdir(), "reefkv-runner-"))
    for (const sum of [300n, 600n]) {
      const own = await open(directory)
      await Promise.all(Array.from({ length: 300 }, (_, i) => own.in(rows).put([`${i}`], { email: `${i}` })))
      await Promise.all([own.add(["sum"], 100n), own.transaction((tx) => tx.add(["sum"], 200n))])
      expect([await own.total(["sum"]), (await own.in(rows).list().toArray()).length]).toEqual([sum, 300])
      expect(await own.lock(["report"], { ttl: "10s" }, () => "done")).toBe("done")
      await own.close()
    }
    expect(timers.getTimerCount()).toBe(0)
    rmSync(directory, { recursive: true })
  })

  const expireAndDeliver = async (passHours) => {
    await db.in(rows).put(["session"], { email: "ada@x.org" }, { ttl: "1h" })
    await db.in(mails).send("later", { delay: "1h" })
    const job = new Promise((resolve) => db.in(mails).consume(({ value }) => resolve(value)))
    expect(await db.in(rows).get("session")).toBeDefined()
    await passHours(2)
    expect([await db.in(rows).get("session"), await job]).toEqual([undefined, "later"])
  }

  test("fake time lets rows expire and delayed messages arrive", () => {
    timers.useFakeTimers()
    return expireAndDeliver((hours) => timers.advanceTimersByTimeAsync(hours * 3_600_000))
  })

  test("so does advanceClock", () => expireAndDeliver((hours) => testing.advanceClock(db, `${hours}h`)))
}
