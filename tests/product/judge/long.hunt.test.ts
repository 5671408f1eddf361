import { expect, test } from "bun:test"
import { join } from "node:path"
import { inPart } from "../../../scripts/hunt/part.ts"
import { judge } from "./judge.ts"
import { judgeFind } from "./judgeFind.ts"
import { judgePlans } from "./judgePlans.ts"
import { judgeReferences } from "./judgeReferences.ts"
import { plantedBugs } from "./plantedBugs.ts"

const firstSeed = Number(process.env["REEFKV_SEED"] ?? 1)
const timeoutMs = 1_800_000

const sizes = [
  { rows: 12, seeds: 40, rounds: 3 },
  { rows: 140, seeds: 15, rounds: 2 },
  { rows: 700, seeds: 6, rounds: 1 },
  { rows: 2_100, seeds: 2, rounds: 1 },
  { rows: 8_300, seeds: 1, rounds: 1 }
]

test.each(inPart(sizes))(
  "random programs get SQLite's answers with $rows rows",
  async ({ rounds, rows, seeds }) => {
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++) expect(await judge(seed, rows, rounds)).toBeUndefined()
  },
  timeoutMs
)

const findSizes = [
  { rows: 12, seeds: 100 },
  { rows: 300, seeds: 30 },
  { rows: 2_100, seeds: 5 }
]

test.each(inPart(findSizes))(
  "find gets SQLite's answers with random indexes and $rows rows",
  async ({ rows, seeds }) => {
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
      expect(await judgeFind(seed, rows, 10)).toBeUndefined()
      if (seed % 3 === 0) expect(await judgeFind(seed, rows, 10, true)).toBeUndefined()
    }
  },
  timeoutMs
)

test.each(inPart([{ rows: 1_500 }, { rows: 6_000 }]))(
  "transactions and live queries read about as many of $rows skewed rows as db",
  async ({ rows }) => {
    expect(await judgePlans(firstSeed, rows, 40)).toEqual([])
  },
  timeoutMs
)

test.each(inPart(plantedBugs))(
  "the judge finds that $name",
  async ({ name, rows }) => {
    const { stdout } = Bun.spawnSync([process.execPath, join(import.meta.dir, "findPlanted.ts"), name], {
      stderr: "inherit"
    })
    const found = /^judge\((\d+),/
    expect(stdout.toString()).toMatch(found)
    // The same program passes without the bug.
    expect(await judge(Number(found.exec(stdout.toString())?.[1]), rows)).toBeUndefined()
  },
  timeoutMs
)

test.each(inPart([{ seeds: 30 }]))(
  "references refuse the same writes as SQLite's foreign keys in $seeds programs",
  async ({ seeds }) => {
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++)
      expect(await judgeReferences(seed, 1_000)).toContain("overtaken has-children")
  },
  timeoutMs
)
