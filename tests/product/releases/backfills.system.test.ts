/** Today's code and the previous release, which knows no stored position, take turns on one backfill. */
import { afterAll, describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as today from "../../../packages/reefkv/src/index.ts"
import { ctlAt } from "../queueCommands.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const { commit, version } = previousRelease
const rows = 1_000
const root = mkdtempSync(join(tmpdir(), "reefkv-backfills-"))
afterAll(() => rmSync(root, { recursive: true }))

const events = (code, migrations = []) =>
  code.collection("events", { key: [Number], value: code.unchecked(), index: ["n"], migrations })

/** Writes a row before all others, and runs the backfill until the row `stopAt`. Returns the first row that it visits. */
const takeTurn = async (code, directory: string, id: number, stopAt?: number): Promise<number> => {
  const db = await code.open(directory, { onEvent: () => {} })
  const visited = []
  const shifted = (row) => {
    if (visited.push(row.n) && row.n === stopAt) void db.close()
    return { n: row.n + rows }
  }
  const definition = events(code, [shifted])
  await db.in(definition).put(id, { n: id })
  const filling = db.indexed(definition)
  await (stopAt === undefined ? filling : expect(filling).rejects.toThrow("closed"))
  await db.close()
  return visited[0]
}

describe.skipIf(!hasCommit(commit))(`a backfill that ${version} works on too`, () => {
  test.each(["today", "released"])(
    "is complete when the last turn is taken by: %s",
    async (last) => {
      const released = await import(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))
      const directory = join(root, last)
      {
        await using db = await today.open(directory)
        await db.in(events(today)).load(Array.from({ length: rows }, (_, n) => [n, { n }]))
      }
      await takeTurn(today, directory, -1, 500)
      await takeTurn(released, directory, -2, 700)
      const status = () => ctlAt("127.0.0.1:24999", "--data", directory, "status")
      expect(await status()).toContain("backfill  events")
      expect(await takeTurn({ released, today }[last], directory, -3)).toBeGreaterThan(500)

      expect(await status()).not.toContain("backfill")
      await using db = await today.open(directory)
      const definition = events(today, [({ n }) => ({ n: n + rows })])
      expect(await db.checkIndexes(definition)).toMatchObject({ faults: 0, rows: rows + 3 })
      expect(await db.in(definition).by("n", -2).keys()).toEqual([[-2]])
    },
    120_000
  )
})
