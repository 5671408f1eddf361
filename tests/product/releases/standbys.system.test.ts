/** The previous release can be either container of a deploy, and reads the merged log of the other. */
import { expect, test } from "bun:test"
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { openLocation, readTimeline } from "@reefkv/backup"
import { awaitCondition } from "@reefkv/node/testing"
import { Effect } from "effect"
import * as current from "../../../packages/reefkv/src/index.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const { commit, version } = previousRelease
const cases = ["old", "new"].flatMap((role) => [true, false].map((durable) => [role, durable] as const))

test.skipIf(!hasCommit(commit)).concurrent.each(cases)(
  `a deploy and its rollback lose no write, if the %s container is of ${version} (durable: %p)`,
  async (role, durable) => {
    const released = await import(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))
    const [ofOld, ofNew] = role === "old" ? [released, current] : [current, released]
    const folder = mkdtempSync(join(tmpdir(), "reefkv-standbys-"))
    using _ = { [Symbol.dispose]: () => rmSync(folder, { recursive: true }) }
    const events: Array<string> = []
    const backup = { to: join(folder, "archive"), restoreIfEmpty: true, durable }
    const start = (library, name: string) =>
      library.open(join(folder, name), { backup, timeoutMs: 60_000, onEvent: ({ type }) => events.push(type) })
    const visit = (db) => db.add(["visits"], 1n)

    await using old = await start(ofOld, "old")
    // Each durable write is a log object, so these complete a block, which is merged.
    const count = durable ? 220 : 2
    for (let i = 0; i < count; i++) await visit(old)
    if (durable) await awaitCondition("the merge", () => existsSync(join(backup.to, "merged")) || undefined, 60_000)
    await using next = await start(ofNew, "new")
    let isClosing = false
    await visit(old)
    const archive = await Effect.runPromise(openLocation(backup.to, {}))
    const turn = async () => (await Effect.runPromise(readTimeline(archive))).last.holder.turn
    const asked = await turn()
    const waiting = visit(next).then((total) => [total, isClosing])
    // The holder answers the request with a log object.
    await awaitCondition("the answer", async () => (await turn()) > asked || undefined, 60_000)
    isClosing = true
    await old.close()
    // Without `durable`, a successor of the previous release waits too, and a holder of that release keeps the archive.
    expect(await waiting).toEqual([BigInt(count + 2), true])
    // The directory of a standby also opens in the other release.
    await (await start(ofNew, "standby")).close()
    await using back = await start(ofOld, "standby")
    await visit(next)
    await next.close()
    expect(await visit(back)).toBe(BigInt(count + 4))
    await back.close()

    for (const library of [released, current]) {
      await using copy = await library.open()
      await copy.restore(backup.to)
      expect(await visit(copy)).toBe(BigInt(count + 5))
    }
    expect(events.filter((type) => ["backup-gap", "backup-incomplete", "failed"].includes(type))).toEqual([])
  },
  120_000
)

test.skipIf(!hasCommit(commit)).concurrent.each(["closed", "killed"])(
  `a directory of ${version} that was %s continues its archive without restoreIfEmpty, and writes through an outage`,
  async (end) => {
    const released = await import(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))
    const folder = mkdtempSync(join(tmpdir(), "reefkv-standbys-"))
    using _ = { [Symbol.dispose]: () => rmSync(folder, { recursive: true }) }
    const [directory, mount] = [join(folder, "shop.db"), join(folder, "mount")]
    const to = join(mount, "archive")
    const events: Array<string> = []
    const onEvent = ({ type }) => events.push(type)
    const visit = (db) => db.add(["visits"], 1n)
    const program = `
      const { open } = await import(${JSON.stringify(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))})
      const db = await open(${JSON.stringify(directory)}, { backup: { to: ${JSON.stringify(to)}, restoreIfEmpty: true } })
      await db.add(["visits"], 1n)
      await db.flushBackup()
      await db.add(["visits"], 1n)
      ${end === "killed" ? 'process.kill(process.pid, "SIGKILL")' : "await db.close()"}`
    await Bun.spawn([process.execPath, "--eval", program], { stderr: "inherit" }).exited

    renameSync(mount, `${mount}.away`)
    writeFileSync(mount, "")
    {
      await using db = await current.open(directory, { backup: { to }, onEvent })
      expect(await visit(db)).toBe(3n)
      rmSync(mount)
      renameSync(`${mount}.away`, mount)
      await db.flushBackup()
    }
    {
      await using script = await current.open(directory, { onEvent })
      expect(await visit(script)).toBe(4n)
    }
    {
      await using back = await released.open(directory, { backup: { to, restoreIfEmpty: true }, onEvent })
      expect(await visit(back)).toBe(5n)
    }
    await using copy = await current.open()
    await copy.restore(to)
    expect(await visit(copy)).toBe(6n)
    expect(events.filter((type) => ["backup-gap", "backup-base", "failed"].includes(type))).toEqual([])
  },
  120_000
)
