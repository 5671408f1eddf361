/** One case of each engine and accident for the tasks that rewrite files most. main.ts explains the sweep. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { scaled } from "../../../../packages/node/src/testing/deadlines.ts"
import { seedOr } from "../../../../scripts/testSeed.ts"

const canRun = process.platform === "linux" && (Bun.which("cc") !== null || process.env["CI"] !== undefined)
if (!canRun) console.log("skipped: the sweep of background tasks needs Linux and a C compiler")

/** The hunt runs the other tasks. */
const tasks = ["flush", "flush-at-close", "shrink", "copy"]

test.skipIf(!canRun)(
  "an accident at any moment of a background task has a documented outcome",
  async () => {
    const args = [join(import.meta.dir, "main.ts"), "--sample", "1", "--seed", String(seedOr(1)), ...tasks]
    await using sweep = Bun.spawn([process.execPath, ...args], { env: process.env, stderr: "pipe" })
    const [output, errors, code] = await Promise.all([sweep.stdout.text(), sweep.stderr.text(), sweep.exited])
    expect(code, output + errors).toBe(0)
    expect(output).toMatch(/^\d{2,} of \d+ cases, 0 failed/m)
  },
  scaled(900_000)
)
