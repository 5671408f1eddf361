/**
 * `bun run hunt`: runs the tests that CI leaves out, and searches with new seeds for faults that fixed seeds cannot find.
 * The work is divided into jobs (hunt/jobs.ts). Each result is saved at once, so the next hunt continues this one.
 */
import { randomInt } from "node:crypto"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { scaled } from "../packages/node/src/testing/deadlines.ts"
import type { Job, Result } from "./hunt/Job.ts"
import { allJobs } from "./hunt/jobs.ts"
import { chosenJobs, type Options, parseOptions, usage } from "./hunt/options.ts"
import { failureLines, listLines, resultLine, summaryLines } from "./hunt/print.ts"
import { readResults, saveResult } from "./hunt/record.ts"
import { runJob } from "./hunt/runJob.ts"
import { runJobs } from "./hunt/schedule.ts"
import { installReleases } from "./installReleases.ts"
import { canHaveOwnNetwork } from "./runTests.ts"
import { inheritOrBuildTestExecutable } from "./testExecutable.ts"
import { root } from "./tiers.ts"

const print = (lines: ReadonlyArray<string>): void => console.log(lines.join("\n"))

const currentCommit = (): string => {
  const git = (...args: ReadonlyArray<string>): string =>
    `${Bun.spawnSync(["git", "--no-optional-locks", ...args], { cwd: root }).stdout}`.trim()
  return `${git("rev-parse", "--short", "HEAD") || "unknown"}${git("status", "--porcelain") === "" ? "" : "-dirty"}`
}

const hangSeconds = scaled(3_600)
const interruption = new AbortController()

/** Returns the exit code. */
const hunt = async (jobs: ReadonlyArray<Job>, options: Options): Promise<number> => {
  const { limitSeconds, recordFolder } = options
  mkdirSync(recordFolder, { recursive: true })
  const executable = await inheritOrBuildTestExecutable()
  // A test in its own network cannot install the previous release. If the install fails, the tests that need it fail.
  if (jobs.some(({ isOnline, kind }) => kind === "test" && !isOnline)) await installReleases()
  // The jobs are in sessions of their own, which the terminal's signals do not reach.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => interruption.abort())
  const scratch = mkdtempSync(join(tmpdir(), "reefkv-hunt-"))
  process.once("exit", () => rmSync(scratch, { recursive: true }))
  const env = { ...executable, TEST_TARBALL: join(scratch, "reefkv.tgz") }
  const hasOwnNetworks = canHaveOwnNetwork()
  const newSeed = options.seed ?? randomInt(1, 900_000_000)
  console.log(`${jobs.length} jobs, seed ${newSeed}; the record is in ${recordFolder}`)

  const run = async (job: Job, seed: number, secondsMax: number): Promise<Result> => {
    console.log(`running ${job.name}`)
    const setting = {
      recordFolder,
      commit: currentCommit(),
      env,
      hasOwnNetworks,
      hangSeconds,
      interruption: interruption.signal
    }
    const result = await runJob(job, seed, secondsMax, setting)
    saveResult(recordFolder, result)
    print([resultLine(result), ...(result.outcome === "failed" ? failureLines(result, recordFolder) : [])])
    return result
  }
  const startMs = performance.now()
  const ended = await runJobs({
    jobs,
    limitSeconds,
    // In one network, a job could take the port of another job's process while that restarts.
    jobsAtOnce: hasOwnNetworks ? options.jobsAtOnce : 1,
    chosenSeed: options.seed,
    newSeed,
    elapsedSeconds: () => (performance.now() - startMs) / 1_000,
    isInterrupted: () => interruption.signal.aborted,
    results: () => readResults(recordFolder),
    run
  })
  print(["", ...summaryLines(jobs, ended, limitSeconds, recordFolder)])
  return interruption.signal.aborted ? 130 : Number(ended.some(({ outcome }) => outcome === "failed"))
}

const main = async (): Promise<number> => {
  const options = parseOptions(process.argv.slice(2))
  if (options.isHelp) {
    print([usage])
    return 0
  }
  const jobs = chosenJobs(allJobs(), options.words)
  const results = readResults(options.recordFolder, (place) => console.error(`warning: ${place} is no result`))
  if (!options.isList) return hunt(jobs, options)
  print(listLines(jobs, results, options.limitSeconds, options.recordFolder))
  return 0
}

// Without `process.exit`, so that the jobs that still run after an error are ended first.
process.exitCode = await main().catch((error: unknown) => {
  console.error(`error: ${error instanceof Error ? error.message : error}\n\`bun run hunt --help\` lists the options.`)
  interruption.abort()
  return 2
})
