/** Rollbacks to 0.6 or later and upgrades, with kills in between: the digests raise no false alarm, and work again afterwards. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { checkoutOf, hasCommit } from "./checkout.ts"
import { librariesIn } from "./libraries.ts"
import { loseRow, mismatchesIn } from "./mismatches.ts"

/** 0.6 ignores the digests, and later releases check and update them. */
const releases = [
  ["0.6", "384ad4f6"],
  ["0.7", "ba76eb20"],
  ["0.8", "906a403c"],
  ["0.9", "7d13fa79"],
  ["0.10", "fcf6233d"],
  ["0.11", "8ea99af8"],
  ["0.12", "644d2310"]
]
const today = join(import.meta.dir, "../../../..")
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

test.skipIf(!releases.every(([, commit]) => hasCommit(commit))).each(releases)(
  "a directory that %s and today's version write in turn always matches its digests",
  async (_name, release) => {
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
    loseRow(join(directory, "store/data.db"))
    expect(await mismatchesIn(join(directory, "store"))).toHaveLength(1)
  },
  180_000
)
