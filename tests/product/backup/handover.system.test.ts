/** The handover of an archive through `open`: collections, housekeeping, guests and encryption. */
import { expect, test } from "bun:test"
import { cpSync, writeFileSync } from "node:fs"
import { awaitCondition } from "@reefkv/node/testing"
import { collection, open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import driver from "../../../packages/reefkv/src/unstorage.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { orders } from "./container.ts"
import { startContainer } from "./containers.ts"
import { nextAnswer } from "./holderAnswers.ts"
import { makePrograms } from "./programs.ts"

const timeoutMs = 120_000
const row = { by: "test" }
const openIn = ({ at }, name: string, more = {}, onEvent = (_) => {}) =>
  open(at(name), { backup: { to: at("archive"), restoreIfEmpty: true, ...more }, onEvent })

/** Makes a call of a standby, and closes the holder once that has answered the standby's request. */
const whileClosing = async (programs, holder, call, access = {}) => {
  const answer = await nextAnswer(programs, access)
  const [result] = await Promise.all([call(), answer().then(() => holder.close())])
  return result
}

test.concurrent(
  "expiry and searches take no archive, and a delete finds a row that the standby lacks",
  async () => {
    await using programs = makePrograms()
    await using old = await openIn(programs, "old", { interval: "10s" })
    await old.in(orders).put(["expired"], row, { ttl: "1s" })
    await awaitCondition("the expiry", async () => (await old.in(orders).get(["expired"])) === undefined || undefined)
    // The close of a second user flushes.
    await (await openIn(programs, "old")).close()
    await using next = await openIn(programs, "next")
    expect(await next.in(orders).by("by", "test").toArray()).toEqual([])
    // The first deletion of expired rows is due after 0.3 s.
    await Bun.sleep(2_000)
    await old.in(orders).put(["unsent"], row)
    expect(await whileClosing(programs, old, () => next.in(orders).delete(["unsent"]))).toBe(true)
    await using third = await openIn(programs, "third")
    await next.in(orders).put(["later"], row)
    const remove = () => third.transaction((tx) => tx.in(orders).delete(["later"]))
    expect(await whileClosing(programs, next, remove)).toBe(true)
  },
  timeoutMs
)

test.concurrent(
  "a guest is refused like its owner, also after it has become the owner",
  async () => {
    await using programs = makePrograms()
    await using first = await openIn(programs, "first")
    await first.in(orders).put(["first"], row)
    await using owner = await openIn(programs, "old")
    await owner.flushBackup()
    await first.close()
    await using next = await openIn(programs, "next")
    await next.in(orders).put(["next"], row)
    const guest = startContainer(programs, "guest", { to: programs.at("archive") }, { callers: 2, directory: "old" })
    await guest.prints("refused")
    await owner.close()
    await guest.prints("refused", 10)
    expect(await next.in(orders).count()).toBe(2)
    await next.close()
    await guest.prints("acknowledged")
  },
  timeoutMs
)

test.concurrent(
  "the copy with unsent writes can be restored with the key of the archive",
  async () => {
    await using programs = makePrograms()
    const key = Buffer.alloc(32, 7).toString("base64")
    const write = async (opening, id: string) => {
      await using db = await opening
      await db.in(orders).put([id], row)
    }
    await write(openIn(programs, "old", { key }), "first")
    cpSync(programs.at("old"), programs.at("next"), { recursive: true })
    // A backup to a place that is away leaves the write unsent.
    writeFileSync(programs.at("away"), "")
    const cutOff = await open(programs.at("old"), { backup: { to: programs.at("away", "archive") }, onEvent() {} })
    await cutOff.in(orders).put(["unsent"], row)
    // The close may report that it could not send the write.
    await Promise.allSettled([cutOff.close()])
    await write(openIn(programs, "next", { key }), "second")
    const events = []
    const again = await openIn(programs, "old", { key }, (event) => events.push(event))
    await again.in(orders).put(["third"], row)
    await expect(again.close()).rejects.toThrow("may lack acknowledged writes")
    const [, folder] = /restore (\S+) into/.exec(events.find(({ type }) => type === "backup-gap").message)
    for (const [from, expected] of [
      [folder, [row, row, undefined, undefined]],
      [programs.at("archive"), [row, undefined, row, row]]
    ]) {
      await using copy = await open(":memory:")
      await copy.restore(from, { key })
      expect(await Promise.all(["first", "unsent", "second", "third"].map((id) => copy.in(orders).get([id])))).toEqual(
        expected
      )
    }
  },
  timeoutMs
)

const mails = queue("mails", { value: unchecked<number>() })
const send = (db, id: string) => db.in(mails).send(1, { id, delay: "1h" })
const delayedIn = async (db) => (await db.in(mails).counts()).delayed
const insert = (db) => db.in(orders).insert(["gone"], row)
const copies = collection("copies", { key: [String], value: unchecked() })
const names = collection("names", { key: [Number], value: unchecked<{ name: string }>(), unique: ["name"] })
const countIn = (db) => db.in(orders).count()

const standbyCalls = [
  [
    "send",
    (db) =>
      send(db, "gone")
        .then(() => send(db, "last"))
        .then(() => delayedIn(db)),
    3
  ],
  ["cancel", (db) => db.in(mails).cancel("new"), true],
  ["cancel in a transaction", (db) => db.transaction((tx) => tx.in(mails).cancel("new")), true],
  ["stopRepeating", (db) => db.in(mails).stopRepeating("yearly"), true],
  ["insert", (db) => insert(db).then(() => countIn(db)), 2],
  ["insert in a transaction", (db) => db.transaction(insert).then(() => countIn(db)), 2],
  ["put of a unique value", (db) => db.in(names).put([2], { name: "gone" }), undefined],
  [
    "the delete of a list",
    (db) =>
      db
        .in(orders)
        .list({ from: ["new"] })
        .delete(),
    1
  ],
  ["copyFrom", (db) => db.in(copies).copyFrom(db.in(orders), { from: ["new"] }), 1],
  [
    "the clear of a cache",
    (db) =>
      driver({ database: db, collection: orders.name })
        .clear("n")
        .then(() => countIn(db)),
    0
  ]
] as const

for (const [name, call, expected] of sampleOf(standbyCalls, (_, at) => at % 5 === 0)) {
  test.concurrent(
    `${name} on a standby acts on the changes that the holder has not sent yet`,
    async () => {
      await using programs = makePrograms()
      await using old = await openIn(programs, "old", { interval: "1m" })
      await Promise.all([insert(old), send(old, "gone"), old.in(names).put([1], { name: "gone" })])
      await (await openIn(programs, "old")).close()
      await using next = await openIn(programs, "next")
      await Promise.all([old.in(orders).delete(["gone"]), old.in(mails).cancel("gone"), old.in(names).delete(1)])
      await Promise.all([old.in(orders).put(["new"], row), send(old, "new")])
      await old.in(mails).repeat("yearly", 1, { cron: "0 0 1 1 *" })
      expect(await whileClosing(programs, old, () => call(next))).toBe(expected)
    },
    timeoutMs
  )
}

test.concurrent(
  "a deploy that rotates the key gets the unsent writes, and refuses a timestamp of its predecessor",
  async () => {
    await using programs = makePrograms()
    const [key, newKey] = [7, 8].map((byte) => Buffer.alloc(32, byte).toString("base64"))
    await using old = await openIn(programs, "old", { key, interval: "1m" })
    await old.in(orders).put(["sent"], row)
    await using next = await openIn(programs, "next", { key: newKey, oldKeys: [key] })
    await old.in(orders).put(["unsent"], row)
    const timestamp = await old.snapshot().timestamp()
    await whileClosing(programs, old, () => next.in(orders).put(["next"], row), { key: newKey, oldKeys: [key] })
    expect(await countIn(next)).toBe(3)
    const past = await countIn(next.snapshot({ timestamp })).catch(({ reason }) => reason)
    expect(past).toBe("too-old")
  },
  timeoutMs
)

test.concurrent(
  "a second open in the old process does not outrank the new container when the first one closes",
  async () => {
    await using programs = makePrograms()
    await using holder = await openIn(programs, "holder")
    await holder.in(orders).put(["old"], row)
    await using first = await openIn(programs, "old")
    await using second = await openIn(programs, "old")
    await Promise.all([second.flushBackup(), holder.close()])
    await using next = await openIn(programs, "next")
    await next.in(orders).put(["next"], row)
    await first.close()
    const late = second.in(orders).put(["late"], row)
    expect(await late.catch(({ reason }) => reason)).toBe("refused")
    await next.in(orders).put(["last"], row)
  },
  timeoutMs
)

test.concurrent(
  "an overlapping deploy adds a unique index after the old container has closed",
  async () => {
    await using programs = makePrograms()
    const before = collection("names", { key: [Number], value: unchecked<{ name: string }>() })
    await using old = await openIn(programs, "old")
    await old.in(before).put([1], { name: "ada" })
    await old.flushBackup()
    await using next = await openIn(programs, "next")
    expect(await next.in(names).get([1])).toEqual({ name: "ada" })
    await old.in(before).put([2], { name: "bob" })
    await whileClosing(programs, old, () => next.indexed(names))
    await expect(next.in(names).put([3], { name: "bob" })).rejects.toMatchObject({ reason: "taken" })
  },
  timeoutMs
)

test.concurrent(
  "ctl writes to a directory of handovers only through its program, or after the backup is forgotten",
  async () => {
    await using programs = makePrograms()
    const ctl = (...args) => programs.ctl("--data", programs.at("db"), ...args)
    {
      await using db = await openIn(programs, "db")
      await db.in(orders).put(["first"], row)
      expect((await ctl("put", "beside", "1")).code).toBe(0)
    }
    expect(await ctl("put", "alone", "1")).toEqual({
      code: 1,
      text: expect.stringContaining("without that option backup")
    })
    expect((await ctl("get", "beside")).code).toBe(0)
    expect((await ctl("backup", programs.at("archive"), "--forget")).code).toBe(0)
    expect((await ctl("put", "alone", "1")).code).toBe(0)
  },
  timeoutMs
)
