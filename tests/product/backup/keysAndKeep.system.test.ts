/** The options of `open`, the flags of `ctl` and the settings of nodes reach the writer. */
import { expect, test } from "bun:test"
import { writeFileSync } from "node:fs"
import { makeMemoryArchive, openLocation, readTimeline } from "@reefkv/backup"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { Effect } from "effect"
import { connect, open } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { startMs, virtualStore } from "../virtualStore.ts"
import { closeArchive, dayMs, openStore, startWriter, until } from "../writerWorld.ts"
import { following, rowsIn } from "./archiveChecks.ts"
import { makePrograms } from "./programs.ts"
import { order } from "./shop.ts"

const timeoutMs = 180_000
const [oldKey, key] = ["ab".repeat(32), "cd".repeat(32)]
/** The last one is so recent that a new base does not count as a further day. */
const basesDaysAgo = [20, 17, 15, 13, 11, 9, 7, 5, 3, 0.25]

/** Fills an archive with a base for each of `basesDaysAgo`, encrypted with the old key. */
const writeHistory = async (to) => {
  const memory = makeMemoryArchive()
  {
    await using time = await virtualStore({}, Date.now() - basesDaysAgo[0] * dayMs - startMs)
    await time.store.close()
    const story = Effect.gen(function* () {
      const store = yield* openStore()
      for (const [i, days] of basesDaysAgo.entries()) {
        time.block(((basesDaysAgo[i - 1] ?? days) - days) * dayMs)
        yield* store.write({ day: String(days) })
        const writer = yield* startWriter(store, memory)
        yield* until("a base", () => writer.events.some(({ type }) => type === "base"))
        yield* writer.flush
        yield* writer.close
      }
      yield* closeArchive(memory)
    })
    await time.run(Effect.scoped(story))
  }
  const archive = await Effect.runPromise(openLocation(to, { key: oldKey }))
  for (const [name, bytes] of memory.objects) await Effect.runPromise(archive.create(name, bytes))
}

/** The writer has hardly run. So with a `keep` of a week, a base is old only if the bases of eight days follow it. */
const expectWeekKept = async (to) => {
  const archive = await Effect.runPromise(openLocation(to, { key, oldKeys: [oldKey] }))
  const days = await awaitCondition("the oldest base is deleted", async () => {
    const { bases } = await Effect.runPromise(readTimeline(archive))
    const found = bases.map(({ timestamp }) => Math.round((Date.now() - Number(timestamp >> 18n)) / dayMs))
    return found[0] === basesDaysAgo[0] ? undefined : found.filter((ago) => ago > 0)
  })
  expect(days).toEqual([17, 15, 13, 11, 9, 7, 5, 3])
}

test(
  "open reads with its old keys, and keeps what its option keep says",
  async () => {
    await using files = makePrograms()
    const to = files.at("archive")
    await writeHistory(to)
    const backup = { to, keep: "7d", restoreIfEmpty: true, key, oldKeys: [oldKey] }
    await using db = await open({ backup, onEvent() {} })
    // Only the holder of an archive deletes from it, and a write makes this database the holder.
    await db.raw.delete("absent")
    await following(db)
    await expectWeekKept(to)
  },
  timeoutMs
)

test(
  "ctl reads with its old keys, and keeps what --keep says",
  async () => {
    await using programs = makePrograms({ REEFKV_BACKUP_KEY: key })
    const to = programs.at("archive")
    await writeHistory(to)
    writeFileSync(programs.at("old.key"), oldKey)
    const flags = ["--data", "db", "--old-key-file", "old.key"]
    expect(await programs.ctl("restore", to, ...flags)).toMatchObject({ code: 0 })
    await programs.reefkv(["ctl", "backup", to, "--follow", "--keep", "7d", ...flags]).waitForLine(/following/)
    await expectWeekKept(to)
  },
  timeoutMs
)

huntTest(
  "three nodes obey their old keys and keep, and complete the archive if they stop at once",
  async () => {
    await using programs = makePrograms()
    const to = programs.at("archive")
    await writeHistory(to)
    writeFileSync(programs.at("new.key"), key)
    writeFileSync(programs.at("old.key"), oldKey)
    const peers = freeAddresses(3)
    const flags = "--backup.keep 7d --backup.restore-if-empty --backup.key-file new.key --backup.old-key-files old.key"
    const nodes = peers.map((host, i) =>
      programs.reefkv([
        "node",
        "--data",
        `${i}`,
        "--host",
        host,
        "--peers",
        peers.join(),
        "--backup.to",
        to,
        ...flags.split(" ")
      ])
    )
    await Promise.all(nodes.map((node) => node.waitForLine(/^node of cluster/)))
    {
      await using db = await connect(peers, { connectTimeoutMs: 60_000, timeoutMs: 60_000 })
      await following(db)
      await expectWeekKept(to)
      await order(db)
    }
    const ends = await Promise.all(nodes.map((node) => node.stop()))
    for (const { code, stderr } of ends) expect(code, stderr).toBe(0)
    // The first node only hands the backup over if it has not yet seen that the others stop.
    const complete = ends.filter(({ stderr }) => stderr.includes(`the backup to ${to} has all acknowledged writes`))
    expect(complete.length).toBeGreaterThanOrEqual(2)
    expect(await rowsIn(to, { key, oldKeys: [oldKey] })).toBe(1)
  },
  timeoutMs
)
