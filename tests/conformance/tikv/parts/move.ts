/** Runs the commands of docs/guide/move-to-tikv.md while a program writes: from a node to TiKV, and back to a new node. */
import { deepEqual, equal, match, ok } from "node:assert/strict"
import { freeAddresses } from "@reefkv/node/testing"
import { collection, connect, type Database, queue, unchecked } from "reefkv"
import { makePrograms } from "../../../product/backup/programs.ts"
import { Reader } from "../../../product/guide/Reader.ts"
import { reasonOf, runPart, step, take } from "../checks.ts"
import { connectTo, outputOf, startCluster, timeoutMs } from "../clients.ts"
import { until, waitTimeoutMs } from "../PdApi.ts"

const apiVersion = process.argv[2] === "V2" ? "V2" : "V1"
const users = collection("users", {
  key: [Number],
  value: unchecked<{ id: number; city: string; note: string }>(),
  keyFields: ["id"],
  index: ["city"],
  generate: "serial"
})
const sessions = collection("sessions", { key: [Number], value: unchecked<string>() })
const mails = queue("mails", { value: unchecked<number>() })
const sessionsKept = 3

/** The application that moves. It remembers what each database has acknowledged. */
class Shop {
  private count = 0
  private token = 0n
  private timestamp = 0n
  private readonly mailed = new Set<number>()

  /** Returns the function that stops the program and closes its database. Some jobs are then left. */
  start(db: Database): () => Promise<void> {
    const consumer = this.consume(db)
    let lastCount = Infinity
    const writing = (async () => {
      for (; this.count < lastCount; await Bun.sleep(300)) await this.addUser(db)
    })()
    return async () => {
      await consumer.stop()
      lastCount = this.count + 5
      await writing
      this.token = await db.lock("leader", { ttl: "1m" }, ({ token }) => token)
      this.timestamp = await db.snapshot().timestamp()
      await db.close()
    }
  }

  async verify(db: Database): Promise<string> {
    const { count, timestamp } = this
    const counts = [db.in(users).by("city", "Oslo").count(), db.total("users"), db.in(sessions).count()]
    deepEqual(await Promise.all(counts), [count, BigInt(count), sessionsKept])
    const leftMs = Number(await db.in(sessions).expiresIn(count))
    ok(leftMs > 0 && leftMs < 3_600_000, `${leftMs} ms are left of an hour`)
    ok((await db.lock("leader", { ttl: "1m" }, ({ token }) => token)) > this.token)
    equal(await reasonOf(db.snapshot({ timestamp }).in(users).get(1)), "too-old")
    equal(await reasonOf(take(1, db.in(users).watch({ since: timestamp }))), "too-old")
    if (apiVersion === "V2") {
      equal(await db.raw.getString("last"), `${count}`)
      ok(Number.isFinite(await db.raw.getTtl("last")))
    }
    const consumer = this.consume(db)
    await until("each user has got a mail", () => this.mailed.size === count)
    await consumer.stop()
    equal((await db.in(mails).counts()).delayed, 1)
    return `${count} users`
  }

  private consume(db: Database) {
    return db.in(mails).consume(({ value }) => void this.mailed.add(value))
  }

  private async addUser(db: Database): Promise<void> {
    await db.transaction(async (tx) => {
      const { id } = await tx.in(users).create({ city: "Oslo", note: "x".repeat((this.count % 2) * 900) })
      await tx.in(sessions).put(id, "open", { ttl: "1h" })
      await tx.in(sessions).delete(id - sessionsKept)
      await tx.in(mails).send(id)
      await tx.add("users", 1n)
    })
    this.count++
    if (apiVersion === "V2") await db.raw.put("last", `${this.count}`, { ttlSeconds: 3_600 })
  }
}

const awaitBackup = (db: Database) =>
  until("the backup follows", async () => (await db.backupStatus())?.state === "following")

await runPart(async () => {
  await using cluster = await startCluster({ apiVersion })
  await using programs = makePrograms({ no_proxy: "*" })
  await using reader = new Reader("move-to-tikv.md")
  const linesOf = (chapter: string) => reader.blocks(chapter)[0]!.text.trim().split("\n")
  const [, follow = ""] = linesOf("Copy while the old database serves")
  const [flush = "", finish = ""] = linesOf("Switch")
  const [compare = ""] = linesOf("Compare both sides")
  const [backUp = ""] = linesOf("Go on with the backup")

  const [first = "", last = ""] = freeAddresses(2)
  const archive = programs.at("shop")
  let variables: Record<string, string> = { OLD: first, NEW: cluster.address, ARCHIVE: archive }
  const start = (line: string) => {
    const words = line.replaceAll('"', "").split(" ")
    const [name, ...args] = words.map((word) => word.replace(/\$([A-Z]+)/, (_, one) => variables[one]!))
    return name === "reefkv" ? programs.reefkv(args) : programs.start(name, args)
  }
  const startUntil = async (line: string, ready: RegExp) => {
    const child = start(line)
    await child.waitForLine(ready, waitTimeoutMs)
    return child
  }
  const move = async (stopOld: () => Promise<unknown>): Promise<string | undefined> => {
    // TiKV cannot refuse a late raw write, so the guide asks for a confirmation that the previous follower has ended.
    const mustConfirm = apiVersion === "V2" && variables["NEW"] === cluster.address
    const confirmed = (line: string) => (mustConfirm ? `${line} --previous-ended` : line)
    // The guide promises that an interrupted follower continues.
    await (await startUntil(follow, /^following/)).kill()
    const follower = await startUntil(confirmed(follow), /^following/)
    const early = variables["NEW"] === last ? connect(last) : connectTo(cluster)
    match(await early.then(() => "connected", String), /half restored/)
    await stopOld()
    if (mustConfirm) await follower.kill()
    await outputOf(start(confirmed(finish)))
    if (!mustConfirm) await outputOf(follower)
    const compared = await outputOf(start(compare))
    match(compared, /all equal$/)
    return compared.split("\n").at(-1)
  }

  const shop = new Shop()
  await step("from a node to TiKV", async () => {
    const node = await startUntil("reefkv node --data first --host $OLD --backup.to $ARCHIVE", /^node of cluster/)
    const db = await connect(first, { timeoutMs })
    await db.in(mails).send(0, { delay: "1h" })
    const stop = shop.start(db)
    await awaitBackup(db)
    const compared = await move(async () => {
      await stop()
      await until("the flush succeeds", () => outputOf(start(flush)).then(() => true))
    })
    await node.kill()
    return compared
  })
  await step("the programs start on TiKV, and find their data", async () => {
    const { text } = reader.blocks("Start the programs")[0]!
    await reader.runCommands(`export NEW=${cluster.address}`)
    await reader.runProgram(apiVersion === "V2" ? text : text.replace('apiVersion: "V2", ', ""))
    await using db = await connectTo(cluster)
    return await shop.verify(db)
  })
  await step("from TiKV to a new node", async () => {
    const backup = start(backUp)
    const db = await connectTo(cluster, { tikvHistoryMs: 600_000 })
    const stop = shop.start(db)
    await awaitBackup(db)
    match(await outputOf(start("reefkv ctl --pd $NEW status")), /backup/i)
    variables = { OLD: cluster.address, NEW: last, ARCHIVE: `${archive}-tikv` }
    await startUntil("reefkv node --data last --host $NEW", /^node of cluster/)
    return move(async () => {
      await stop()
      match((await backup.stop("SIGINT")).stderr, /has all changes/)
    })
  })
  await step("the programs find their data on the new node", async () => {
    await using db = await connect(last, { timeoutMs })
    return await shop.verify(db)
  })
})
