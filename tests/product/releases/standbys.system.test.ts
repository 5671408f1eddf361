/** The previous release can be either container of a deploy, and reads the merged log of the other. */
import { expect, test } from "bun:test"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { openLocation, readTimeline } from "@reefkv/backup"
import { awaitCondition } from "@reefkv/node/testing"
import { Effect } from "effect"
import * as current from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const { commit, version } = previousRelease
const all = ["old", "new"].flatMap((role) => [true, false].map((durable) => [role, durable] as const))
const cases = sampleOf(all, ([role, durable]) => durable === (role === "new"))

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
    expect(await waiting).toEqual([BigInt(count + 2), true])
    // The directory of a standby also opens in today's release. The previous one needs a new directory.
    await (await start(released, "standby")).close()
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
    expect(events.filter((type) => ["backup-gap", "failed"].includes(type))).toEqual([])
  },
  120_000
)
