/** Programs with an embedded database are upgraded from the previous release, while they write. Only an archive leads back. */
import { describe, expect, test } from "bun:test"
import { cpSync, mkdtempDisposableSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { awaitCondition, type RealProcess, spawnProcess } from "@reefkv/node/testing"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { ciOrHunt, huntTest } from "../../../scripts/sample.ts"
import { pairsIn, unpack } from "./archives.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"
import { rawPairs } from "./sample.ts"
import { writerDefinitions } from "./writer.ts"

const today = join(import.meta.dir, "../../..")
const waitMs = 120_000
const { mails, orders } = writerDefinitions(reefkv)

const printed = (kind: string, ...writers: Array<RealProcess>): Array<string> =>
  writers.flatMap(({ lines }) => lines.flatMap(({ text }) => text.match(`^${kind} (.*)`)?.[1] ?? []))

const writesGoOn = async (writer: RealProcess) => {
  const before = printed("wrote", writer).length
  await awaitCondition(`${writer.name} writes`, () => printed("wrote", writer).length > before + 5 || undefined, waitMs)
}

const stop = async (writer: RealProcess) => expect(await writer.stop()).toMatchObject({ code: 0 })

const makeWriters = () => {
  const folder = mkdtempDisposableSync(join(tmpdir(), "reefkv-rolling-"))
  const all: Array<RealProcess> = []
  return {
    all,
    folder: folder.path,
    start: async (checkout: string, directory: string, options = {}) => {
      const name = `${all.length}-${checkout === today ? "today" : "previous"}`
      const args = [checkout, join(folder.path, directory), name, JSON.stringify(options)]
      const writer = spawnProcess({ name, main: join(import.meta.dir, "writer.ts"), args })
      all.push(writer)
      await writer.waitForLine(/^opened$/, waitMs)
      return writer
    },
    [Symbol.asyncDispose]: async () => {
      await Promise.all(all.map((writer) => writer.kill()))
      folder.remove()
    }
  }
}

/** The database has each acknowledged transaction whole and once, and no other. */
const expectExactly = async (db: reefkv.Database, ids: Array<string>) => {
  expect((await db.in(orders).list().values()).map(({ receipt }) => receipt)).toEqual(ids.toSorted())
  expect(await db.checkIndexes(orders)).toMatchObject({ entries: ids.length, faults: 0 })
  expect(await db.total(["orders"])).toBe(BigInt(ids.length))
  expect(await db.in(mails).counts()).toMatchObject({ waiting: ids.length })
}

describe.skipIf(!hasCommit(previousRelease.commit))(`from ${previousRelease.version} and back`, () => {
  // A directory of 0.1 has two stores.
  test.each(ciOrHunt(["a new directory"], ["a new directory", "a directory of 0.1"]))(
    "no write fails or is lost while processes share %s",
    async (origin) => {
      const previous = await checkoutOf(previousRelease.commit)
      await using writers = makeWriters()
      if (origin !== "a new directory") {
        using files = await unpack("306224a8/embedded-killed")
        cpSync(join(files.directory, "store"), join(writers.folder, "shared"), { recursive: true })
      }
      const running = [await writers.start(previous, "shared"), await writers.start(previous, "shared")]
      // The oldest process is the owner. The first process of today is stopped before the last of the release.
      for (const checkout of [today, previous, today, today]) {
        await Promise.all(running.map(writesGoOn))
        running.push(await writers.start(checkout, "shared"))
        await stop(running.shift())
      }
      await Promise.all(running.map(writesGoOn))
      for (const writer of running) await stop(writer)
      expect(printed("event", writers.all[2])).not.toContain("upgrade-progress")
      expect(printed("event", ...writers.all.slice(4))).toContain("upgrade-progress")
      expect(printed("failed", ...writers.all)).toEqual([])
      await using db = await reefkv.open(join(writers.folder, "shared"))
      await expectExactly(db, printed("wrote", ...writers.all))
      expect(await pairsIn(db.raw)).toEqual(origin === "a new directory" ? [] : rawPairs)
    },
    300_000
  )

  // In CI, standbys.system.test.ts hands an archive over in one process.
  huntTest.each([true, false])(
    "no write is lost while containers hand their archive over (durable: %p)",
    async (durable) => {
      const previous = await checkoutOf(previousRelease.commit)
      await using writers = makeWriters()
      const backup = { to: join(writers.folder, "archive"), restoreIfEmpty: true, durable }
      let holder = await writers.start(previous, "first", { backup })
      for (const [directory, checkout] of Object.entries({ upgraded: today, "rolled-back": previous })) {
        await writesGoOn(holder)
        const standby = await writers.start(checkout, directory, { backup })
        // The holder keeps the archive until it closes.
        await writesGoOn(holder)
        await stop(holder)
        holder = standby
      }
      await writesGoOn(holder)
      await stop(holder)
      expect(printed("failed", ...writers.all)).toEqual([])
      for (const type of ["backup-gap", "failed"]) {
        expect(printed("event", ...writers.all)).not.toContain(type)
      }
      await using restored = await reefkv.open()
      await restored.restore(backup.to)
      await expectExactly(restored, printed("wrote", ...writers.all))
    },
    300_000
  )
})
