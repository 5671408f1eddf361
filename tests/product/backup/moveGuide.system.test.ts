/** Plays docs/guide/move-to-tikv.md: a node with a busy program moves to the strict front, which fails on a forbidden request. */

import { expect, test } from "bun:test"
import { freeAddresses } from "@reefkv/node/testing"
import { startTikv } from "../../../packages/client/test/tikv/startTikv.ts"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { runAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { collection, connect, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { Reader } from "../guide/Reader.ts"
import { makePrograms } from "./programs.ts"

const timeoutMs = 300_000
const users = collection("users", {
  key: [Number],
  value: unchecked<{ id: number; city: string }>(),
  keyFields: ["id"],
  index: ["city"],
  generate: "serial"
})
const sessions = collection("sessions", { key: [Number], value: unchecked<string>() })
const mails = queue("mails", { value: unchecked<number>() })
const until = async (isTrue: () => boolean | Promise<boolean>) => {
  while (!(await isTrue())) await Bun.sleep(20)
}

test(
  "the guide moves a database that is in use, and no acknowledged write is lost",
  async () => {
    await using tikv = await startTikv({ apiVersion: "V2" })
    await using programs = makePrograms({ no_proxy: "*" })
    await using reader = new Reader("move-to-tikv.md")
    const [OLD = ""] = freeAddresses(1)
    const variables: Record<string, string> = { OLD, NEW: tikv.address, ARCHIVE: programs.at("archive") }
    const linesOf = (chapter: string) => reader.blocks(chapter)[0].text.trim().split("\n")
    const start = (line: string) => {
      const [name, ...words] = line
        .replaceAll('"', "")
        .split(" ")
        .map((word) => word.replace(/\$([A-Z]+)/, (_, one) => variables[one]))
      return name === "reefkv" ? programs.reefkv(words) : programs.start(name, words)
    }
    const run = async (line: string) => {
      const { code, lines, stderr } = await start(line).awaitEnd()
      expect(code, `${line}\n${lines}\n${stderr}`).toBe(0)
      return lines.join("\n")
    }
    await programs
      .reefkv(["node", "--data", "old", "--host", OLD, "--backup.to", variables.ARCHIVE])
      .waitForLine(/^node of cluster/)
    const old = await connect(OLD, { timeoutMs: 60_000 })
    await until(async () => (await old.backupStatus())?.state === "following")

    const acknowledged: Array<number> = []
    const handled = new Set<number>()
    let isWriting = true
    const writing = (async () => {
      while (isWriting) {
        const id = await old.transaction(async (tx) => {
          const { id } = await tx.in(users).create({ city: "Oslo" })
          await tx.in(sessions).put([id], "open", { ttl: id % 2 === 0 ? "1h" : "1ms" })
          await tx.in(mails).send(id)
          return id
        })
        acknowledged.push(id)
        await Bun.sleep(10)
      }
    })()
    const consumer = old.in(mails).consume((job) => void handled.add(job.value))
    await old.in(mails).send(0, { delay: "1h" })
    const writesGoOn = (goal = acknowledged.length + 10) => until(() => acknowledged.length >= goal)

    const [exports, follow] = linesOf("Copy while the old database serves")
    expect(exports).toMatch(/^export OLD=\S+ NEW=\S+ ARCHIVE=\S+$/)
    const follower = start(follow)
    await follower.waitForLine(/^following/)
    expect(await connect(tikv.address, { apiVersion: "V2" }).catch(String)).toContain("half restored")
    await writesGoOn()
    await consumer.stop()
    await writesGoOn()
    isWriting = false
    await writing
    const oldToken = await old.lock(["leader"], { ttl: "1m" }, ({ token }) => token)
    const oldTimestamp = await old.snapshot().timestamp()
    await old.close()

    for (const line of linesOf("Switch")) await run(line)
    expect((await follower.awaitEnd()).code).toBe(0)
    expect(await run(linesOf("Compare both sides")[0])).toEndWith("all equal")
    const backup = start(linesOf("Go on with the backup")[0])
    await reader.runCommands(`export NEW=${tikv.address}`)
    await reader.read("Start the programs")

    await using db = await connect(tikv.address, { apiVersion: "V2", timeoutMs: 60_000 })
    expect(await db.in(users).by("city", "Oslo").count()).toBe(acknowledged.length)
    const lasting = acknowledged.filter((id) => id % 2 === 0)
    expect((await db.in(sessions).list().toArray()).map(([[id]]) => id)).toEqual(lasting)
    expect(await db.in(sessions).expiresIn([lasting[0]])).toBeWithin(3_000_000, 3_600_000)
    expect((await db.in(users).create({ city: "Rome" })).id).toBe(acknowledged.length + 1)
    expect(await db.lock(["leader"], { ttl: "1m" }, ({ token }) => token)).toBeGreaterThan(oldToken)
    const tooOld = db.snapshot({ timestamp: oldTimestamp }).in(users).get([1])
    expect(await tooOld.catch(({ reason }) => reason)).toBe("too-old")
    const next = db.in(mails).consume((job) => void handled.add(job.value), { concurrency: 16 })
    await until(() => acknowledged.every((id) => handled.has(id)))
    await next.stop()
    expect(await db.in(mails).counts()).toMatchObject({ waiting: 0, delayed: 1 })
    await until(async () => (await db.backupStatus())?.state === "following")
    expect((await backup.stop()).stderr).toContain("has all changes")
  },
  timeoutMs
)

huntTest(
  "the flush of the guide also sends the last raw keys",
  async () => {
    await using programs = makePrograms({ no_proxy: "*" })
    const [address = ""] = freeAddresses(1)
    await programs
      .reefkv(["node", "--data", "old", "--host", address, "--backup.to", programs.at("archive")])
      .waitForLine(/^node of cluster/)
    await using old = await connect(address, { timeoutMs: 60_000 })
    for (const value of ["1", "2"]) {
      await old.raw.put("session", value)
      await until(async () => (await fetch(`http://${address}/backups/flush`, { method: "POST" })).ok)
    }
    await runAt(usualAddress, "--data", programs.at("copy"), "restore", programs.at("archive"))
    expect(await runAt(address, "compare", programs.at("copy"))).toEqual(["1 key compared, all equal"])
  },
  timeoutMs
)
