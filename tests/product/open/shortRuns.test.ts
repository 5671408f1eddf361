/** Programs that close their store at once still get it cleaned. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { useVirtualTime } from "../virtualTime.ts"

useVirtualTime()

const rows = collection("rows", { key: [Number], value: unchecked() })

test("expired rows are deleted, and old versions refused, without a run that lasts", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-short-"))
  const run = async (use) => {
    const db = await open({ directory, historyMs: 0 })
    return use(db).finally(db.close)
  }
  const stored = async (db) => (await db.raw.snapshot().scan().toArray()).length
  try {
    const { before, timestamp } = await run(async (db) => {
      await db.in(rows).put([0], "first")
      const found = { before: await stored(db), timestamp: await db.snapshot().timestamp() }
      await db.in(rows).put([0], "second")
      for (let i = 1; i <= 5; i++) await db.in(rows).put([i], "brief", { ttl: "1ms" })
      return found
    })
    const expected = [before, "second", true]
    let found = []
    // Each close cleans only for a moment.
    for (let runs = 0; runs < 20 && !Bun.deepEquals(found, expected); runs++) {
      await run((db) => db.in(rows).get(0))
      found = await run(async (db) => [
        await stored(db),
        await db.in(rows).get(0),
        await db
          .snapshot({ timestamp })
          .in(rows)
          .get(0)
          .catch(({ code }) => code === "history-collected")
      ])
    }
    expect(found).toEqual(expected)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
})
