import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { buildAppProgram } from "../src/app/app.ts"
import { problemsOf } from "../src/app/problems.ts"
import { resultOf, runPlan } from "../src/app/runPlan.ts"
import { plansOf } from "../src/app/suites.ts"
import { tablesOf } from "../src/app/tables.ts"

test.skipIf(process.platform !== "linux")(
  "ReefKV and SQLite give the same answers in each row of the embedded suite",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "reefkv-app-"))
    try {
      const plan = plansOf({
        suites: ["embedded"],
        systems: undefined,
        rows: undefined,
        sizes: [100],
        clearSize: 20
      })[0]!
      const run = await runPlan(plan, {
        // The sources on Bun, because a build of the package would take longer than the test.
        node: process.execPath,
        reefkvModule: Bun.resolveSync("reefkv", import.meta.dir),
        otherModule: undefined,
        program: await buildAppProgram(directory),
        directory,
        // So small that each count runs once. A row's answer is the sum of its calls.
        scale: 0.001,
        seconds: 1,
        firstPort: undefined,
        profileDirectory: undefined,
        onProgress: () => {}
      })
      expect(problemsOf(run)).toEqual([])
      expect(run.systems.map(({ name }) => name)).toEqual(["reefkv", "sqlite"])
      for (const system of run.systems) {
        expect(system.results.map(({ row }) => row).sort()).toEqual([...plan.rows].sort())
        const answers = { count: 100, "count-index": 25, update: 1, clear: 20, "count-cleared": 0 }
        for (const row of plan.rows) {
          if (row in answers) expect(resultOf(system, row)).toMatchObject({ answer: Reflect.get(answers, row) })
        }
      }
      const tables = tablesOf(run)
      expect(tables).toMatch(/^row +reefkv +sqlite +reefkv ÷ sqlite$/m)
      expect(tables).toMatch(/^clear \(20\) +\d/m)
      expect(tables).toMatch(/^memory-load +\d/m)
    } finally {
      rmSync(directory, { recursive: true, force: true })
    }
  },
  120_000
)
