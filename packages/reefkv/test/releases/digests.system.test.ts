/** Rollbacks to 0.6 and upgrades, with kills in between: the digests raise no false alarm, and work again afterwards. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { verifyRows } from "@reefkv/engine/internal"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { checkoutOf, hasCommit } from "./checkout.ts"

const release = "384ad4f6"
const today = join(import.meta.dir, "../../../..")
const rowsPerRun = 300

const run = async (checkout: string, directory: string, round: number, end: "close" | "kill") => {
  const program = `
    const { collection, open, unchecked } = await import(${JSON.stringify(join(checkout, "packages/reefkv/src/index.ts"))})
    const db = await open(${JSON.stringify(directory)}, { onEvent: ({ type }) => console.log(type) })
    const rows = db.in(collection("rows", { key: [Number], value: unchecked() }))
    console.log(await rows.count())
    await rows.putMany(Array.from({ length: ${rowsPerRun} }, (_, i) => [[i * 100 + ${round}], "x".repeat(i)]))
    await db.raw.put("round", "${round}")
    ${end === "kill" ? 'process.kill(process.pid, "SIGKILL")' : "await db.close()"}`
  const child = Bun.spawn([process.execPath, "-e", program], { stderr: "inherit" })
  const [output] = await Promise.all([child.stdout.text(), child.exited])
  expect(output).toBe(`${round * rowsPerRun}\n`)
}

const mismatchesIn = (directory: string) =>
  Effect.gen(function* () {
    const { engine, raftLog } = yield* makeSqliteStore({ directory })
    while ((yield* engine.reclaim) === "worked");
    return [...(yield* verifyRows(engine)), ...(raftLog.mismatches?.() ?? [])].map(({ message }) => message)
  }).pipe(Effect.scoped, Effect.runPromise)

test.skipIf(!hasCommit(release))(
  "a directory that 0.6 and today's version write in turn always matches its digests",
  async () => {
    const released = await checkoutOf(release)
    const directory = mkdtempSync(join(tmpdir(), "reefkv-digests-"))
    using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true, force: true }) }
    const histories = [
      [
        [released, "close"],
        [today, "close"],
        [released, "close"]
      ],
      [
        [today, "kill"],
        [released, "close"],
        [today, "close"]
      ],
      [
        [released, "kill"],
        [today, "close"]
      ]
    ] as const
    let round = 0
    for (const history of histories) {
      for (const [checkout, end] of history) await run(checkout, directory, round++, end)
      expect(await mismatchesIn(join(directory, "store"))).toEqual([])
    }
    const db = new Database(join(directory, "store/data.db"))
    db.exec("DELETE FROM cf_write WHERE key = (SELECT min(key) FROM cf_write)")
    db.close()
    expect(await mismatchesIn(join(directory, "store"))).toHaveLength(1)
  },
  180_000
)
