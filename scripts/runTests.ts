/** Runs `bun test`, and counts from its report what really ran. */

import { mkdtemp, rm } from "node:fs/promises"
import { getPriority, setPriority, tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { scaled, timeScale } from "../packages/node/src/testing/deadlines.ts"
import { quietOutput } from "./quietOutput.ts"
import { hasNoStrayError, parseCases, parseReport, type Report, type TestCase } from "./report.ts"
import { isCrowded, root } from "./tiers.ts"
import { readTimes, recordTimes } from "./times.ts"

/** For one test; a bound on hanging, generous because machines are slow at times. */
export const testTimeoutMs = scaled(120_000)
/** With Bun's default of 20, the concurrent tests of a file leave each other too little of two cores to meet their timeouts. */
export const concurrentTestsMax = 8
/** Tests that compute in one thread each get only their share of it. */
const crowdedTestsMax = 2
export const concurrencyFlag = (files: ReadonlyArray<string>): string =>
  `--max-concurrency=${files.every(isCrowded) ? crowdedTestsMax : concurrentTestsMax}`
const costliestShown = 10
/** On Linux such a process gets a third of the time of a normal one. */
export const lowPriority = 5
/** On Linux such a process gets a ninth of the time of a normal one. */
export const lowestPriority = 10
/** Beside many busy processes `lowPriority` gets less than a tenth of a core, so its tests get longer timeouts. */
const lowPriorityTimeScale = 5
const lowestPriorityTimeScale = 3 * lowPriorityTimeScale
/** The highest `TEST_TIME_SCALE` that deadlines.ts accepts. */
const timeScaleMax = 100

/** The `TEST_TIME_SCALE` of a run. A slow machine and a low priority each slow a test down, so their factors multiply. */
export const timeScaleAt = (priority: number | undefined, machineScale = timeScale): number => {
  if (priority === undefined) return machineScale
  const slowdown = priority > lowPriority ? lowestPriorityTimeScale : lowPriorityTimeScale
  return Math.min(timeScaleMax, machineScale * slowdown)
}

export const lowerPriority = (pid: number, to = lowPriority): void => setPriority(pid, Math.max(getPriority(), to))

/**
 * All cores run tests, so the runtime's own threads only take time from them. Without its last tier of compilation and its
 * parallel collector, the simulator's tests need about a fifth less CPU. The allocator keeps freed memory for the next
 * test, which saves time in the kernel.
 */
export const withoutThreads = {
  BUN_JSC_useFTLJIT: "0",
  BUN_JSC_useConcurrentGC: "0",
  BUN_JSC_numberOfGCMarkers: "1",
  MIMALLOC_PURGE_DELAY: "-1"
}

/**
 * Tests run much code, each part for a short time. Inlining and the last tier then cost the compiler more than they save,
 * and so does handing each module to another thread.
 */
const lessCompilation = {
  BUN_JSC_useFTLJIT: "0",
  BUN_JSC_maximumInliningDepth: "1",
  BUN_FEATURE_FLAG_DISABLE_ASYNC_TRANSPILER: "1"
}

/**
 * Most processes of a test cluster end after a few seconds of CPU time, of which the compiler would take a quarter. So it
 * waits until a function has run six times as often as usual. Bun's GC timer would take another eighth, because it
 * collects in each process that serves a few requests a second.
 */
export const clusterRuntime = {
  ...withoutThreads,
  ...lessCompilation,
  BUN_GC_TIMER_DISABLE: "1",
  BUN_JSC_thresholdForJITAfterWarmUp: "3000",
  BUN_JSC_thresholdForJITSoon: "600",
  BUN_JSC_thresholdForOptimizeAfterWarmUp: "6000",
  BUN_JSC_thresholdForOptimizeAfterLongWarmUp: "6000",
  BUN_JSC_thresholdForOptimizeSoon: "6000"
}

/** For the checks, and the tests without a cluster of processes. Huge pages make their large heap cheaper to access. */
export const quickRuntime = { ...withoutThreads, ...lessCompilation, MIMALLOC_ALLOW_THP: "1" }

/** For tsc and esbuild, which are written in Go and keep most of what they allocate. The limit holds for each process. */
export const fewerGoCollections = { GOGC: "400", GOMEMLIMIT: "3GiB" }

/** Without `./` Bun takes a path for a filter, which other files may match too. */
export const exactly = (files: ReadonlyArray<string>): ReadonlyArray<string> => files.map((file) => `./${file}`)

export const inOwnNetwork = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]

/** It needs Linux, the rights of root, and iproute2. */
export const canHaveOwnNetwork = (): boolean =>
  Bun.which("unshare") !== null && Bun.spawnSync([...inOwnNetwork, "true"]).success

export interface RunOptions {
  /** Runs the tests in a network namespace that has only the loopback. */
  readonly hasOwnNetwork?: boolean
  readonly env?: Readonly<Record<string, string>>
  /** Leaves the cores to other tests when these need them: `lowPriority` or `lowestPriority`. */
  readonly priority?: number | undefined
  /** Receives the result of each test after the run. */
  readonly onCase?: (test: TestCase) => void
  /** Reports an error outside of a test even if a test has failed too. The output then has no colors. */
  readonly findsStrayErrors?: boolean
  /** All files of the run. With them it shows its progress, and only the output of the files that fail. */
  readonly quietFiles?: ReadonlyArray<string>
}

const outputKeptMax = 16_384
/** A process that a test has left behind can keep the pipe open for ever. */
const pipeEndMs = scaled(5_000)

/** Prints the output as it arrives, and returns its end. */
const forward = async (output: ReadableStream<Uint8Array>, exited: Promise<number>): Promise<string> => {
  let end = ""
  const copy = async (): Promise<void> => {
    for await (const chunk of output) {
      process.stderr.write(chunk)
      end = (end + Buffer.from(chunk).toString()).slice(-outputKeptMax)
    }
  }
  await Promise.race([copy(), exited.then(() => setTimeout(pipeEndMs, undefined, { ref: false }))])
  return end
}

export const runTests = async (
  args: ReadonlyArray<string>,
  { env, findsStrayErrors, hasOwnNetwork, onCase, priority, quietFiles }: RunOptions = {}
): Promise<Report> => {
  const folder = await mkdtemp(join(tmpdir(), "reefkv-test-"))
  const file = Bun.file(join(folder, "report.xml"))
  const timesFile = join(folder, "times.tsv")
  const scale = timeScaleAt(priority)
  const flags = [
    `--preload=${join(import.meta.dir, "timesPreload.ts")}`,
    `--timeout=${Math.ceil((scale / timeScale) * testTimeoutMs)}`,
    "--reporter=junit",
    `--reporter-outfile=${file.name}`
  ]
  const quiet = quietFiles && quietOutput(join(folder, "output"), new Set(quietFiles))
  const child = Bun.spawn(
    [...(hasOwnNetwork === true ? inOwnNetwork : []), process.execPath, "test", ...flags, ...args],
    {
      cwd: root,
      // A process that a test starts without `env` gets these variables, not those that seed.ts sets.
      env: {
        ...process.env,
        // `npx --allow-scripts=bun` passes its flag on in this variable, and `npm install` refuses it in a project.
        npm_config_allow_scripts: undefined,
        ...(priority !== undefined && { TEST_TIME_SCALE: `${scale}` }),
        ...env,
        TEST_TIMES: timesFile,
        // Where Bun detects a coding agent, it does not name the files that pass.
        ...(quiet && { AGENT: "0" }),
        AWS_EC2_METADATA_DISABLED: "true"
      },
      stdout: quiet?.descriptor ?? "inherit",
      stderr: quiet?.descriptor ?? (findsStrayErrors === true ? "pipe" : "inherit")
    }
  )
  if (priority !== undefined) lowerPriority(child.pid, priority)
  const forwarded = child.stderr instanceof ReadableStream ? await forward(child.stderr, child.exited) : undefined
  const code = await child.exited
  const output = quiet?.text() ?? forwarded
  const xml = (await file.exists()) ? await file.text() : ""
  // With one worker the files run in Bun's own process, so `process.exit(0)` ends the run without a report or an error.
  const unfinished = xml === "" ? quiet?.lastFile() : undefined
  if (code !== 0 || xml === "") quiet?.printFailures()
  quiet?.close()
  const times = readTimes(timesFile)
  recordTimes(times)
  await rm(folder, { recursive: true })
  const cpuSeconds = (Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1e6).toFixed(0)
  const endSeconds = (performance.now() / 1000).toFixed(0)
  console.log(`\nThe costliest files of a run that ended after ${endSeconds} s, and used ${cpuSeconds} s of CPU time:`)
  for (const one of times.slice(0, costliestShown)) {
    console.log(
      `${one.cpuSeconds.toFixed(1).padStart(7)} s of CPU in ${one.seconds.toFixed(1).padStart(5)} s  ${one.file}`
    )
  }
  // `--only-failures` hides these names, and a test that is always skipped would go unnoticed.
  for (const test of parseCases(xml)) {
    onCase?.(test)
    if (test.isSkipped) console.log(`skipped: ${test.file}: ${test.name}`)
  }
  if (unfinished !== undefined) {
    const failure = `bun test ended early with exit code ${code}; the last file that began is ${unfinished}`
    return { passed: 0, failed: 1, failures: [failure] }
  }
  const report = parseReport(xml)
  // A crash, or an error between tests, must not look like a success.
  if (code === 0 || (report.failed > 0 && (output === undefined || hasNoStrayError(output)))) return report
  const failure = `bun test ended with exit code ${code}, outside of any test`
  return { ...report, failed: report.failed + 1, failures: [...report.failures, failure] }
}

/** Prints the last lines of a command, and ends it. Logs of CI keep only their end, so the failures are named here again. */
export const finish = (reports: ReadonlyArray<Report>): never => {
  const sum = (count: "passed" | "failed"): number => reports.reduce((all, report) => all + report[count], 0)
  for (const failure of reports.flatMap(({ failures }) => failures)) console.log(`failed: ${failure}`)
  console.log(`${(performance.now() / 1000).toFixed(1)} s`)
  console.log(`${sum("passed")} passed, ${sum("failed")} failed`)
  process.exit(sum("failed") === 0 ? 0 : 1)
}
