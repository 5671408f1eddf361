/** The previous release can be either container of a deploy, and reads the merged log of the other. */
import { expect, test } from "bun:test"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { awaitCondition } from "@reefkv/process/testing"
import * as current from "../../src/index.ts"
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
    await visit(old)
    if (durable) await old.close()
    expect(await visit(next)).toBe(BigInt(count + 2))
    await old.close()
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
