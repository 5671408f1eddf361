/**
 * The sweep of the commit (docs/internals/commit.md): each way to commit, each of its requests, and each accident, on ReefKV's
 * stores and on the imitation of TiKV. `verdict` has the rule that every case must keep.
 *
 * The files in `expected/` record the outcome and the requests of each case, with "|" where the call returned.
 * `REEFKV_SWEEP_REWRITE=1` rewrites them. Read their diff like code.
 *
 * `REEFKV_SWEEP_TRACES=FOLDER` writes every request with its fields and its time, and every error text. To compare two
 * commits, copy this folder into the other checkout, and diff the two outputs.
 */
import { describe, expect, test } from "bun:test"
import { join } from "node:path"
import { isHunt } from "../../../scripts/sample.ts"
import { accidents } from "./accidents.ts"
import { runCase, verdict } from "./runCase.ts"
import { ways } from "./ways.ts"

const { REEFKV_SWEEP_REWRITE: rewrites, REEFKV_SWEEP_TRACES: traceFolder } = process.env

/** Of more requests than this, only the kinds are recorded, because their number depends on the backoffs. */
const listedMax = 24

/** Joins the words, and writes a repeated word once with its count. */
const counted = (words: ReadonlyArray<string>): string =>
  words.length > listedMax
    ? `many of ${[...new Set(words)].join(" ")}`
    : `${words.join(" ")} `
        .replace(/(?<=^| )(\S+ )\1+/g, (all, one) => `${one.trim()}*${all.length / one.length} `)
        .trim()

/** CI runs the accidents of one way for each protocol. It runs the other ways only without an accident. */
const waysInCi = {
  ReefKV: [
    "one phase on the fast path",
    "async",
    "two phases",
    "serializable in one region",
    "pessimistic in one region"
  ],
  TiKV: ["one phase on the fast path", "serializable in one region"]
}

describe.each(["ReefKV", "TiKV"] as const)("on %s", (servers) => {
  const applicable = Object.entries(ways).filter(([, way]) => servers in way.shape)
  test.each(applicable)(
    "%s",
    async (name, way) => {
      const lines: Array<string> = []
      const traces: Array<string> = []
      const run = async (title: string, ...which: Parameters<typeof runCase>) => {
        const result = await runCase(...which).catch((cause) =>
          Promise.reject(new Error(`${title}: ${cause}`, { cause }))
        )
        const { kinds, observed, sentBeforeOutcome, trace } = result
        expect(verdict(observed), `${title}\n${trace.join("\n")}`).toBeUndefined()
        const visible =
          observed.outcome !== "undetermined" ? "" : ` (${observed.visibleRuns.length > 0 ? "" : "not "}visible)`
        lines.push(`${title}: ${observed.outcome}${visible}: ${counted(kinds.toSpliced(sentBeforeOutcome, 0, "|"))}`)
        traces.push(`# ${title}`, ...trace)
        return result
      }
      const healthy = await run("no accident", servers, way)
      expect([healthy.observed.outcome, [...new Set(healthy.kinds)].join(" ")]).toEqual([
        "committed",
        way.shape[servers]
      ])
      if (!isHunt && !rewrites && !traceFolder && !waysInCi[servers].includes(name)) return
      for (const [at, target] of healthy.targets.entries()) {
        for (const [what, accident] of Object.entries(accidents)) {
          if (accident.applies?.(target) !== false) await run(`${at + 1}, ${what}`, servers, way, accident, at)
        }
      }
      const file = `${servers}-${name.replace(/\W+/g, "-")}.txt`.toLowerCase()
      if (traceFolder) await Bun.write(join(traceFolder, file), `${traces.join("\n")}\n`)
      const expected = Bun.file(join(import.meta.dir, "expected", file))
      if (rewrites) await Bun.write(expected, `${lines.join("\n")}\n`)
      expect(lines).toEqual((await Bun.file(expected.name).text()).trimEnd().split("\n"))
    },
    120_000
  )
})

test.each([
  ["committed", ["old", "old"], [], "a reported commit is not visible"],
  ["committed", ["run 2", "old"], [2], "it is partly visible"],
  ["committed", ["run 2", "run 2"], [1, 2], "a run that was repeated is visible"],
  ["conflict", ["run 2", "run 2"], [2], "a reported failure is visible"],
  ["undetermined", ["old", "run 2"], [], "it is partly visible"]
])("the verdict rejects %s with %j and the runs %j", (outcome, values, visibleRuns, why) => {
  expect(verdict({ outcome, runs: 2, values, visibleRuns })).toBe(why)
})
