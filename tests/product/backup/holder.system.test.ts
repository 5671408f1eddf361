/** Background work in a deploy, and `flushBackup`, through `open`. */
import { expect, test } from "bun:test"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { huntTest, sampleOf } from "../../../scripts/sample.ts"
import { orders } from "./container.ts"
import { holderIn, nextAnswer } from "./holderAnswers.ts"
import { makePrograms } from "./programs.ts"

const timeoutMs = 120_000
const row = { by: "test" }
const mails = queue("mails", { value: unchecked() })
const [key, newKey] = [7, 8].map((byte) => Buffer.alloc(32, byte).toString("base64"))
const openIn = ({ at }, name: string, more = {}) =>
  open(at(name), { backup: { to: at("archive"), restoreIfEmpty: true, ...more }, onEvent() {} })
const archivedOrders = async ({ at }) => {
  await using copy = await open(":memory:")
  await copy.restore(at("archive"))
  return await copy.in(orders).count()
}

const deploys = [
  ["an owner", {}, {}],
  ["a guest", {}, {}],
  ["a new key", { key }, { key: newKey, oldKeys: [key] }]
] as const

for (const [name, before, after] of sampleOf(deploys, ([name]) => name === "a guest")) {
  test.concurrent(
    `a consumer and an unchanged schedule wait until the holder has closed, with ${name}`,
    async () => {
      await using programs = makePrograms()
      const schedule = (db) =>
        db
          .in(mails)
          .repeat(
            "yearly",
            { at: new Date(0), to: [1n, Buffer.from("a")], cc: undefined },
            { cron: "0 3 1 7 *", priority: 2 }
          )
      await using old = await openIn(programs, "old", before)
      await Promise.all([schedule(old), old.in(mails).send("ada")])
      await old.flushBackup()
      const { rank } = await holderIn(programs, after)
      const answer = await nextAnswer(programs, after)
      await using _owner = name === "a guest" ? await openIn(programs, "next") : undefined
      await using next = await openIn(programs, "next", after)
      await schedule(next)
      const sent = []
      next.in(mails).consume(({ value }) => sent.push(value))
      expect([(await answer()).rank, sent]).toEqual([rank, []])
      await old.in(orders).put(["old"], row)
      await old.close()
      expect(await awaitCondition("the job", () => sent[0], 60_000)).toBe("ada")
    },
    timeoutMs
  )
}

test.concurrent(
  "a durable database releases the archive with its last user, after its jobs and locks",
  async () => {
    await using programs = makePrograms()
    await using owner = await openIn(programs, "old", { durable: true })
    await using guest = await openIn(programs, "old", { durable: true })
    const [begun, mayEnd] = [Promise.withResolvers(), Promise.withResolvers()]
    await guest.in(mails).send("ada")
    const consumer = guest.in(mails).consume(() =>
      guest.lock("mail", { ttl: "1h" }, () => {
        begun.resolve()
        return mayEnd.promise
      })
    )
    await begun.promise
    await owner.close()
    expect((await holderIn(programs)).isReleased).toBeUndefined()
    await guest.in(orders).put(["old"], row)
    const answer = await nextAnswer(programs)
    await using next = await openIn(programs, "next", { durable: true })
    const waiting = next.in(orders).put(["next"], row)
    await answer()
    mayEnd.resolve()
    await consumer.stop()
    await guest.close()
    await waiting
    const counts = await next.lock("mail", { ttl: "1m" }, () => next.in(mails).counts())
    expect(Object.values(counts).filter(Boolean)).toEqual([])
  },
  timeoutMs
)

test.concurrent(
  "flushBackup sends the commits of an owner and a guest, and needs an open database with a backup",
  async () => {
    await using programs = makePrograms()
    await using owner = await openIn(programs, "db", { interval: "1h" })
    await using guest = await openIn(programs, "db", { interval: "1h" })
    for (const [i, db] of [owner, guest, owner].entries()) {
      await db.in(orders).put([String(i)], row)
      await db.flushBackup()
      expect(await archivedOrders(programs)).toBe(i + 1)
    }
    await guest.close()
    await using plain = await open(":memory:")
    const reasons = [guest, plain].map((db) => db.flushBackup().catch(({ reason }) => reason))
    expect(await Promise.all(reasons)).toEqual(["closed", "refused"])
  },
  timeoutMs
)

huntTest(
  "flushBackup sends the commits of a cluster",
  async () => {
    await using programs = makePrograms()
    const [host] = freeAddresses(1)
    const backup = { to: programs.at("archive"), interval: "1h" }
    await using db = await open(programs.at("node"), { backup, cluster: { host, peers: host }, onEvent() {} })
    await awaitCondition("the base", async () => (await db.backupStatus())?.state === "following" || undefined, 60_000)
    for (const id of ["a", "b"]) await db.in(orders).put([id], row)
    await db.flushBackup()
    expect(await archivedOrders(programs)).toBe(2)
  },
  timeoutMs
)
