/** Rollbacks and upgrades, with kills in between: the digests raise no false alarm, and still find a lost row. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { sampleOf } from "../../../scripts/sample.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"
import { librariesIn } from "./libraries.ts"
import { loseRow, mismatchesIn } from "./mismatches.ts"

const { commit, version } = previousRelease
const today = join(import.meta.dir, "../../..")
const rowsPerRun = 300

const bundles = mkdtempSync(join(tmpdir(), "reefkv-bundles-"))
afterAll(() => rmSync(bundles, { recursive: true }))
const libraryOf = librariesIn(bundles)

const run = async (checkout: string, directory: string, round: number, end: "close" | "kill") => {
  const program = `
    const { collection, open, unchecked } = await import(${JSON.stringify(await libraryOf(checkout))})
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

test.skipIf(!hasCommit(commit))(
  `a directory that ${version} and today's version write in turn always matches its digests`,
  async () => {
    const released = await checkoutOf(commit)
    const directory = mkdtempSync(join(tmpdir(), "reefkv-digests-"))
    using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true, force: true }) }
    const histories = [
      [
        [released, "kill"],
        [today, "kill"],
        [released, "close"]
      ],
      [
        [today, "close"],
        [released, "close"],
        [today, "close"]
      ],
      [
        [released, "kill"],
        [today, "close"]
      ]
    ] as const
    let round = 0
    for (const history of sampleOf(histories, (_, at) => at === 0)) {
      for (const [checkout, end] of history) await run(checkout, directory, round++, end)
      expect(await mismatchesIn(join(directory, "store"))).toEqual([])
    }
    loseRow(join(directory, "store/data.db"))
    expect(await mismatchesIn(join(directory, "store"))).toHaveLength(1)
  },
  180_000
)
