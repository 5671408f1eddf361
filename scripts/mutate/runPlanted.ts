/** Runs test files with a planted bug until the first failure. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, relative } from "node:path"
import { scaled } from "../../packages/node/src/testing/deadlines.ts"
import { exactly, withoutThreads } from "../runTests.ts"
import type { Candidate } from "./candidates.ts"
import type { Plant } from "./plantPreload.ts"

export interface Failure {
  readonly file: string
  /** The name of the failed test, or how the process ended. */
  readonly how: string
}

export interface Outcome {
  readonly failure: Failure | undefined
  readonly cpuMs: number
}

/**
 * Ends a test that waits for ever. An endless loop ends at the limit of CPU time, which does not depend on the load.
 */
const timeoutMs = scaled(60_000)
const cpuLimitSeconds = (tests: ReadonlyArray<Candidate>): number =>
  Math.ceil(10 + (3 * tests.reduce((sum, { cpuMs }) => sum + cpuMs, 0)) / 1_000)
/** An endless loop that allocates must not take the machine's memory. Checked only on Linux. */
const memoryKibMax = 3 * 1024 * 1024
const memoryCheckMs = 500

const residentKib = async (pid: number): Promise<number> => {
  // The file is missing on other systems, and after the process has ended.
  const status = await Bun.file(`/proc/${pid}/status`)
    .text()
    .catch(() => "")
  return Number(/VmRSS:\s*(\d+)/.exec(status)?.[1] ?? 0)
}

export const runPlanted = async (
  root: string,
  plant: Plant | null,
  tests: ReadonlyArray<Candidate>,
  limit = cpuLimitSeconds(tests)
): Promise<Outcome> => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-bug-"))
  const [log, running, temporary] = [join(folder, "log"), join(folder, "running"), join(folder, "tmp")]
  mkdirSync(temporary)
  // Some tests act as another user.
  chmodSync(folder, 0o755)
  chmodSync(temporary, 0o1777)
  writeFileSync(join(folder, "plant.json"), JSON.stringify(plant))
  const flags = ["--bail", "--no-orphans", "--only-failures", `--timeout=${timeoutMs}`]
  const preload = `--preload=${join(import.meta.dir, "plantPreload.ts")}`
  const command = [process.execPath, "test", preload, ...flags, ...exactly(tests.map(({ file }) => file))]
  const child = Bun.spawn(["sh", "-c", `ulimit -c 0 && ulimit -t ${limit} && exec "$@"`, "sh", ...command], {
    cwd: root,
    // A test that is ended early leaves its files behind.
    env: {
      ...process.env,
      ...withoutThreads,
      AWS_EC2_METADATA_DISABLED: "true",
      TEST_PLANT: folder,
      TMPDIR: temporary
    },
    stdout: "ignore",
    stderr: Bun.file(log)
  })
  const watch = setInterval(async () => {
    if ((await residentKib(child.pid)) > memoryKibMax) child.kill("SIGKILL")
  }, memoryCheckMs)
  try {
    const code = await child.exited
    const cpuMs = Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1_000
    if (code === 0) return { failure: undefined, cpuMs }
    const output = readFileSync(log, "utf8")
    if (!existsSync(running)) throw new Error(`bun test ended before the first test file:\n${output}`)
    const ending = child.signalCode === null ? "an error outside of a test" : `a hang or crash (${child.signalCode})`
    const how = /^\(fail\) (.*?)( \[[\d.]+m?s\])?$/m.exec(output)?.[1] ?? ending
    return { failure: { file: relative(root, readFileSync(running, "utf8")), how }, cpuMs }
  } finally {
    clearInterval(watch)
    rmSync(folder, { recursive: true, force: true })
  }
}
