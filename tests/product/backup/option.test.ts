/** The option `backup` of an embedded database, with an archive in a folder. */
import { expect, test } from "bun:test"
import { cpSync, existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { readReports } from "@reefkv/backup/reports"
import { BackupAlarm } from "../../../packages/reefkv/src/backup/BackupAlarm.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import { makePrograms } from "./programs.ts"
import { look, order } from "./shop.ts"

useVirtualTime()

const timeoutMs = 120_000
const failureOf = (opening) =>
  opening.then(
    () => "opened",
    ({ message, reason }) => `${reason}: ${message}`
  )
const eventOf = async (events, type) => {
  for (let waitedMs = 0; waitedMs < 30_000; waitedMs += 50) {
    const found = events.find((event) => event.type === type)
    if (found !== undefined) return found
    await pause(50)
  }
  throw new Error(`no event ${type} within 30 s`)
}

test("a wrong option is refused before anything is created, and the error shows no secret", async () => {
  await using files = makePrograms()
  const [directory, to] = [files.at("db"), files.at("archive")]
  const cases = [
    [{ to: undefined }, /to must be a folder or s3:/],
    ["s3://me:hunter2@bucket", /expected an object/],
    [{ to: "s3://me:hunter2@bucket/x", s3: { endpoint: "http://127.0.0.1:1" } }, /backup: /],
    [{ to: new URL("s3://me:hunter2@bucket") }, /to must be a folder or s3:/],
    [new URL("s3://me:hunter2@bucket"), /must be an object/],
    [{ to: files.at("s3://me:hunter2@bucket") }, /mistyped URL/],
    [{ to: `file://${directory}/archive` }, /inside the database's directory/],
    [{ to, keep: 30 }, /keep must be a duration/],
    [{ to, restoreIfEmpty: "false" }, /restoreIfEmpty must be true or false/],
    [{ to, restoreIfempty: true }, /restoreIfempty/],
    [{ to, key: "hunter2" }, /key/],
    [{ to: files.at("db", "archive") }, /inside the database's directory/]
  ]
  for (const [backup, pattern] of cases) {
    const failure = await failureOf(open(directory, { backup }))
    expect(failure).toStartWith("invalid-argument: ")
    expect(failure).toMatch(pattern)
    expect(failure).not.toContain("hunter2")
  }
  await using db = await open()
  for (const call of [db.backup, db.restore])
    await expect(call(files.at("s3://bucket"))).rejects.toThrow("mistyped URL")
  expect([directory, to].filter(existsSync)).toEqual([])
})

test(
  "close sends the rest, an owner without the option is noticed, and a fresh disk starts with all data",
  async () => {
    await using files = makePrograms()
    const directory = files.at("db")
    const events = []
    const onEvent = (event) => events.push(event)
    const options = { backup: { to: files.at("archive"), restoreIfEmpty: true }, onEvent }
    {
      await using db = await open(directory, options)
      // A module that is loaded again must not start a second writer.
      await using again = await open(directory, options)
      await using plain = await open(directory, { onEvent })
      await order(db)
      const { status } = await eventOf(events, "backup-current")
      expect(status).toEqual({
        to: files.at("archive"),
        state: "following",
        lagMs: expect.any(Number),
        restorable: [{ from: expect.any(Date), until: expect.any(Date) }]
      })
      await order(again)
      expect((await plain.backupStatus()).problem).toBeUndefined()
    }
    expect(events.filter(({ type }) => type !== "backup-current").map(({ type }) => type)).toEqual(["backup-base"])
    {
      await using script = await open(directory, { onEvent })
      expect(events.at(-1)).toMatchObject({
        type: "backup-stalled",
        message: expect.stringContaining("without the option backup")
      })
      expect(await failureOf(order(script))).toMatch(/^refused: .*without that option backup/)
    }
    {
      await using db = await open(directory, options)
      await using script = await open(directory, { onEvent })
      await order(script)
      expect(await look(db)).toMatchObject({ rows: 3 })
    }
    rmSync(directory, { recursive: true })
    await using db = await open(directory, options)
    expect(await look(db)).toMatchObject({ rows: 3, counter: 3 })
    expect(events.map(({ type }) => type)).toContain("backup-restored")
  },
  timeoutMs
)

test(
  "an archive that is away stops only the start of an empty database",
  async () => {
    await using files = makePrograms()
    const directory = files.at("db")
    writeFileSync(files.at("mount"), "")
    const backup = { to: files.at("mount", "archive") }
    const restoring = { ...backup, restoreIfEmpty: true }
    for (const one of [backup, restoring])
      expect(await failureOf(open(directory, { backup: one }))).toContain(backup.to)
    {
      await using db = await open(directory)
      expect(await db.backupStatus()).toBeUndefined()
      await order(db)
    }
    const events = []
    await using db = await open(directory, { backup, onEvent: (event) => events.push(event) })
    await order(db)
    expect((await eventOf(events, "backup-stalled")).message).toContain("is stalled, and has nothing to restore")
    rmSync(files.at("mount"))
    await eventOf(events, "backup-current")
    await db.close()
    await using copy = await open({ backup: restoring, onEvent: () => {} })
    expect(await look(copy)).toMatchObject({ rows: 2 })
  },
  timeoutMs
)

test(
  "a wrong key, the archive of another database and an emptied archive are reported at once, with their cause",
  async () => {
    await using files = makePrograms()
    const backup = { to: files.at("archive"), key: "ab".repeat(32) }
    const visit = async (name, given) => {
      const events = []
      const db = await open(files.at(name), { backup: given, onEvent: (event) => events.push(event) })
      const { problem } = await db.backupStatus()
      const told = events.map(({ message, type }) => `${type}: ${message}`)
      await order(db)
      const closed = await db.close().catch(({ message }) => message)
      return { problem, told, closed }
    }
    expect((await visit("db", backup)).problem).toBeUndefined()
    const refused = (cause) => ({
      problem: expect.stringMatching(cause),
      told: [expect.stringMatching(new RegExp(`^backup-stalled: .*${cause.source}`))],
      closed: expect.stringContaining("may lack acknowledged writes")
    })
    expect(await visit("db", { ...backup, key: "cd".repeat(32) })).toEqual(refused(/encrypted/))
    rmSync(backup.to, { recursive: true })
    expect((await visit("other", backup)).problem).toBeUndefined()
    expect(await visit("db", backup)).toEqual(refused(/is the archive of another database/))
    rmSync(backup.to, { recursive: true })
    expect((await visit("db", backup)).told[0]).toMatch(/^backup-gap: .* has lost the backup of this database/)
  },
  timeoutMs
)

test(
  "an open without the option that outlives the writer is noticed, and so is an open with another archive",
  async () => {
    await using files = makePrograms()
    const directory = files.at("db")
    const events = []
    const options = (name) => ({ backup: { to: files.at(name) }, onEvent: (event) => events.push(event) })
    const plain = await open(directory)
    const db = await open(directory, options("archive"))
    await eventOf(events, "backup-current")
    const other = await open(directory, options("elsewhere"))
    expect(events.at(-1)).toMatchObject({
      type: "backup-stalled",
      message: expect.stringContaining(`writes its backup to ${files.at("archive")}`)
    })
    await expect(other.close()).rejects.toThrow("may lack acknowledged writes")
    await db.close()
    await order(plain)
    await plain.close()
    expect(readReports(directory)).toEqual([
      expect.objectContaining({ state: "stopped", problem: expect.stringContaining("without the option") })
    ])
  },
  timeoutMs
)

test("a new cause of a stall is reported at once, but new figures are not", () => {
  const told = []
  const alarm = new BackupAlarm(({ message }) => told.push(message))
  const problems = ["is 3.0 s behind: log/01 is away", "is 2 min behind: log/02 is away", "is 3 min behind: wrong key"]
  for (const [i, problem] of problems.entries()) alarm.check({ state: "failing", problem }, i * 1_000)
  expect(told).toEqual([problems[0], problems[2]])
})

test("the event of a stalled backup is repeated every ten minutes, and a flapping archive gives few events", () => {
  const told = []
  let seconds = 0
  const alarm = new BackupAlarm(({ type }) => told.push(`${seconds} ${type}`))
  for (; seconds < 1_400; seconds++) {
    const isStalled = seconds < 100 ? seconds % 2 === 1 : seconds < 1_300
    alarm.check(isStalled ? { state: "failing", problem: "away" } : { state: "following" }, seconds * 1_000)
  }
  const [current, stalled] = ["backup-current", "backup-stalled"]
  expect(told).toEqual([
    `0 ${current}`,
    `1 ${stalled}`,
    `2 ${current}`,
    `61 ${stalled}`,
    `62 ${current}`,
    `121 ${stalled}`,
    `721 ${stalled}`,
    `1300 ${current}`
  ])
})

test(
  "a close includes the raw writes of a store whose files were put back",
  async () => {
    await using files = makePrograms()
    const [directory, to] = [files.at("db"), files.at("archive")]
    const putAll = async (key, count) => {
      await using db = await open(directory, { backup: { to }, onEvent() {} })
      for (let i = 0; i < count; i++) await db.raw.put(key, `${i}`)
    }
    await putAll("first", 1)
    cpSync(`${directory}/store`, files.at("older"), { recursive: true })
    await putAll("lost", 50)
    rmSync(`${directory}/store`, { recursive: true })
    cpSync(files.at("older"), `${directory}/store`, { recursive: true })
    await putAll("last", 1)
    await using copy = await open()
    await copy.restore(to)
    expect(await copy.raw.getString("last")).toBe("0")
  },
  timeoutMs
)

test(
  "a holder that has dropped acknowledged writes after a takeover fails its flush and its close",
  async () => {
    await using files = makePrograms()
    const [to, link] = [files.at("archive"), files.at("link")]
    mkdirSync(to)
    symlinkSync(to, link)
    const events = []
    const start = (name, archive, onEvent) =>
      open(files.at(name), { backup: { to: archive, restoreIfEmpty: true }, onEvent })
    const write = (db, key) => db.raw.transaction((tx) => tx.put(key, "1"))
    const old = await start("old", link, (event) => events.push(event))
    await write(old, "sent")
    await old.flushBackup()
    rmSync(link)
    writeFileSync(link, "not a folder")
    await write(old, "unsent")
    await using next = await start("next", to, () => {})
    await write(next, "other")
    await next.flushBackup()
    rmSync(link)
    symlinkSync(to, link)
    await eventOf(events, "backup-gap")
    await expect(old.flushBackup()).rejects.toThrow("its changes of 1 key")
    await expect(old.close()).rejects.toThrow("its changes of 1 key")
  },
  timeoutMs
)

test(
  "a close includes the raw writes of an earlier program without the option",
  async () => {
    await using files = makePrograms()
    const backup = { to: files.at("archive") }
    for (const [key, options] of Object.entries({ first: { backup }, plain: {}, last: { backup } })) {
      await using db = await open(files.at("db"), { ...options, onEvent() {} })
      await db.raw.put(key, "1")
    }
    await using copy = await open()
    await copy.restore(backup.to)
    expect(await Promise.all(["first", "plain", "last"].map((key) => copy.raw.getString(key)))).toEqual(["1", "1", "1"])
  },
  timeoutMs
)
