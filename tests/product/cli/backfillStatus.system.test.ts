/** `ctl status` and `ctl collections` show a backfill with its progress, until it has ended. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { z } from "zod"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { ctlAt } from "../queueCommands.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-backfill-"))
afterAll(() => rmSync(root, { recursive: true }))

const events = (options = {}) =>
  collection("events", { key: [Number], value: unchecked(), index: ["at", "meter"], ...options })
const prepared = async (name) => {
  const directory = join(root, name)
  await using db = await open(directory)
  await db.in(events()).load(Array.from({ length: 2_000 }, (_, at) => [at, { at, meter: "api" }]))
  const ctl = (...args) => ctlAt("127.0.0.1:24999", "--data", directory, ...args)
  const start = () => open(directory, { onEvent: () => {} })
  return { ctl, start }
}
const withDefault = z.object({ at: z.number(), meter: z.string().default("api") })

test.each([
  ["a new index", { index: ["at", "meter", ["meter", "at"]] }, '["meter","at"]', 'at, meter, ["meter","at"] (filling)'],
  ["a migration", { migrations: [{ up: (row) => row, keeps: ["at"] }] }, "meter", "at, meter (filling)"],
  ["a default", { value: withDefault }, "meter", "at, meter (filling)"]
])(
  "the backfill of %s is shown from the first write on",
  async (name, change, filling, indexes) => {
    const { ctl, start } = await prepared(name)
    {
      await using db = await start()
      await db.in(events(change)).put(-1, { at: -1, meter: "api" })
    }
    expect(await ctl("status")).toContain(`backfill  events: filling ${filling}; `)
    expect(await ctl("collections")).toContain(indexes)
    await using db = await start()
    await db.indexed(events(change))
    expect(`${await ctl("status")}${await ctl("collections")}`).not.toContain("fill")
  },
  60_000
)

test("an interrupted upgrade shows how many rows its backfill has visited", async () => {
  const { ctl, start } = await prepared("progress")
  const db = await start()
  const stopped = Promise.withResolvers()
  // The two dry runs come first.
  let visits = 0
  const up = (row) => {
    if (row.at === 1_000 && ++visits === 3) stopped.resolve(db.close())
    return row
  }
  const upgrading = db.upgrade(events({ migrations: [{ up, down: (row) => row, keeps: ["at"] }] }))
  await expect(upgrading).rejects.toThrow("closed")
  await stopped.promise
  const [{ collection: name, indexes, rows }] = JSON.parse(await ctl("--json", "status")).backfills
  expect([name, indexes, rows > 800 && rows < 1_200]).toEqual(["events", [["meter"]], true])
  expect(await ctl("collections")).toContain(`filling meter; ${rows.toLocaleString("en")} rows visited`)
}, 60_000)
