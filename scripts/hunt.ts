/**
 * `bun run hunt [--minutes M] [--seed N]`: searches for faults that the tests with fixed seeds cannot find. It runs the
 * properties and the simulator with new seeds, every workload twice to compare the runs, all planted bugs, lives of an application,
 * power losses and chaos. The simulator, the lives and chaos get M minutes each. A failure that it finds becomes a scenario, or a test with that seed.
 */
import { readFileSync } from "node:fs"
import { availableParallelism, constants } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"
import type { Report } from "./report.ts"
import { exactly, finish, lowerPriority, runTests } from "./runTests.ts"
import { filesOf, root, testFiles } from "./tiers.ts"

const refuse = (problem: string): never => {
  console.error(`${problem}\nusage: bun run hunt [--minutes M] [--seed N]`)
  process.exit(2)
}

const readFlags = (): { readonly minutes: string; readonly seed: string } => {
  const seed = { type: "string", default: String(Date.now() % 1_000_000_000) } as const
  try {
    return parseArgs({ options: { minutes: { type: "string", default: "10" }, seed } }).values
  } catch (error) {
    return refuse(error instanceof Error ? error.message : String(error))
  }
}

const { minutes, seed } = readFlags()
if (!(Number(minutes) > 0)) refuse(`--minutes must be a positive number, got ${JSON.stringify(minutes)}`)
if (!/^\d{1,9}$/.test(seed)) refuse(`--seed must have 1 to 9 digits, got ${JSON.stringify(seed)}`)

/** Runs a script, which counts as one test. Its processes inherit the priority. */
const runScript = async (args: ReadonlyArray<string>, priority?: number): Promise<Report> => {
  const command = `bun run ${args.join(" ")}`
  console.log(`\n== ${command}`)
  const startedMs = performance.now()
  const child = Bun.spawn([process.execPath, "run", "--silent", ...args], { cwd: root, stdout: "inherit" })
  if (priority !== undefined) lowerPriority(child.pid, priority)
  const code = await child.exited
  console.log(`== ${command}: exit code ${code} after ${((performance.now() - startedMs) / 1000).toFixed(0)} s`)
  return code === 0 ? { passed: 1, failed: 0, failures: [] } : { passed: 0, failed: 1, failures: [command] }
}

const run = (...args: ReadonlyArray<string>): Promise<Report> => runScript(args)

/** Tests of `simulate` must not get the variable: it would leave them one seed of the many that they ask for. */
const takesSeed = (file: string): boolean =>
  !/\/(package|simulate\w*)\.system\.test\.ts$/.test(file) &&
  /fast-check|REEFKV_SEED/.test(readFileSync(join(root, file), "utf8"))
const runFiles = (files: ReadonlyArray<string>, env: Readonly<Record<string, string>>): Promise<Report> =>
  runTests(["--parallel", "--only-failures", ...exactly(files)], { env })
/** It installs other runtimes and test runners only if `CI` is set. */
const packageTest = "packages/reefkv/test/package/package.system.test.ts"
const jobs = ["--jobs", String(availableParallelism())]

console.log(`seed ${seed}; to repeat a test: REEFKV_SEED=${seed} bun test FILE`)
// The search for planted bugs runs in virtual time, so it can use the cores while the other tests wait for real timers.
const plantedBugs = runScript(["sim", "mutants", ...jobs], constants.priority.PRIORITY_LOW)
finish([
  await runFiles(testFiles().filter(takesSeed), { REEFKV_SEED: seed }),
  await runFiles(
    filesOf("hunt").filter((file) => !takesSeed(file) && file !== packageTest),
    {}
  ),
  await runFiles([packageTest], { CI: "true" }),
  await run("conformance"),
  await run("test:released", "--system"),
  await run("sim", "--workload", "all", "--seeds", `${seed}..`, "--minutes", minutes, "--keep-going", ...jobs),
  await run("packages/reefkv/test/life/main.ts", "--minutes", minutes, "--seed", seed),
  await run("packages/reefkv/test/salvage/main.ts", "--seed", seed),
  await run("chaos:power", "--seed", seed),
  await run("chaos", "--minutes", minutes, "--seed", seed),
  await run("chaos", "--nodes", "--minutes", minutes, "--seed", seed),
  await plantedBugs
])
