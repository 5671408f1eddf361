/** Runs one job, isolated like a system test, and with a log and a temporary directory of its own. */
import {
  chmodSync,
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync
} from "node:fs"
import { getPriority, loadavg, tmpdir } from "node:os"
import { basename, join } from "node:path"
import { parseCases, parseReport } from "../report.ts"
import { concurrentTestsMax, inOwnNetwork, testTimeoutMs } from "../runTests.ts"
import { root } from "../tiers.ts"
import type { Job, Outcome, Result } from "./Job.ts"
import { ProcessTree } from "./ProcessTree.ts"

export interface Setting {
  /** Gets the log. */
  readonly recordFolder: string
  readonly commit: string
  /** For all jobs. */
  readonly env: Readonly<Record<string, string>>
  readonly hasOwnNetworks: boolean
  /** A job that takes longer hangs, and fails. A test's own timeout does not end an endless loop. */
  readonly hangSeconds: number
  /** Cuts the job off. */
  readonly interruption: AbortSignal
}

type Verdict = Pick<Result, "outcome" | "failures">

const failed = (...failures: ReadonlyArray<string>): Verdict => ({ outcome: "failed", failures })

const verdictOfTests = (xml: string, code: number): Verdict => {
  const cases = parseCases(xml)
  if (code === 0 && cases.length > 0 && cases.every(({ isSkipped }) => isSkipped)) return { outcome: "skipped" }
  const report = parseReport(xml)
  if (report.failed > 0) return failed(...report.failures)
  return code === 0 ? { outcome: "passed" } : failed(`bun test ended with exit code ${code}, outside of any test`)
}

/** Bun writes its report only at the end, so the tests that have already failed are taken from the log. */
const verdictOfCutOff = (log: string): Verdict => {
  const failures = Bun.stripANSI(readFileSync(log, "utf8")).match(/(?<=^(?:\(fail\)|✗) ).+/gm)
  return failures === null ? { outcome: "cut off" } : failed(...failures)
}

const verdictOfScript = ({ skipMessage }: Job, log: string, code: number): Verdict => {
  const outcome: Outcome = skipMessage?.test(readFileSync(log, "utf8")) ? "skipped" : "passed"
  const hasRefusedToStart = outcome === "skipped" && code === 2
  return code === 0 || hasRefusedToStart ? { outcome } : failed(`it ended with exit code ${code}`)
}

/**
 * Linux can share the cores equally among sessions, whatever the nice values of their processes ("The autogroup feature"
 * in sched(7)). A job has its own session, so `nice bun run hunt` would not yield to other work without this.
 */
const passOnPriority = (pid: number): void => {
  if (getPriority() <= 0 || !existsSync("/proc/self/autogroup")) return
  try {
    writeFileSync(`/proc/${pid}/autogroup`, String(getPriority()))
  } catch (error) {
    console.error(`warning: the job may not yield to other work: ${error}`)
  }
}

const tenths = (value: number): number => Math.round(value * 10) / 10

export const runJob = async (job: Job, seed: number, secondsMax: number, setting: Setting): Promise<Result> => {
  // Not in the record's folder: the path of a Unix socket must be short, and some tests act as another user.
  const files = mkdtempSync(join(tmpdir(), "hunt-"))
  chmodSync(files, 0o1777)
  mkdirSync(join(setting.recordFolder, "logs"), { recursive: true })
  const log = join(setting.recordFolder, "logs", `${job.name.replace(/[^\w.]+/g, "-")}-${basename(files)}.log`)
  const report = join(files, "report.xml")
  const testFlags = [
    `--timeout=${testTimeoutMs}`,
    `--max-concurrency=${concurrentTestsMax}`,
    "--reporter=junit",
    `--reporter-outfile=${report}`
  ]
  const command = [
    ...(setting.hasOwnNetworks && !job.isOnline ? inOwnNetwork : []),
    process.execPath,
    ...(job.kind === "test" ? ["test", ...testFlags] : []),
    ...job.args(seed)
  ]
  const env = {
    ...process.env,
    // As in runTests.ts: `npm install` refuses this setting of `npx`.
    npm_config_allow_scripts: undefined,
    // For `simulate` the variable means "only this seed", so only a job that asks for it may get it.
    REEFKV_SEED: undefined,
    TEST_PART: undefined,
    ...setting.env,
    ...job.env?.(seed),
    AWS_EC2_METADATA_DISABLED: "true",
    TMPDIR: files,
    TEST_KEEP_FILES: "true"
  }

  const startMs = performance.now()
  const output = openSync(log, "a")
  const child = Bun.spawn(command, { cwd: root, env, stdin: "ignore", stdout: output, stderr: output, detached: true })
  closeSync(output)
  const tree = new ProcessTree(child.pid)
  passOnPriority(child.pid)
  const { hangSeconds } = setting
  const stop = Promise.withResolvers<Verdict>()
  const cutOff = (): void => stop.resolve(job.kind === "test" ? verdictOfCutOff(log) : { outcome: "cut off" })
  const hang = (): void => stop.resolve(failed(`it did not end within ${hangSeconds} s`))
  const timer = setTimeout(secondsMax < hangSeconds ? cutOff : hang, Math.min(secondsMax, hangSeconds) * 1_000)
  setting.interruption.addEventListener("abort", cutOff)
  const end = await Promise.race([child.exited, stop.promise])
  const seconds = tenths((performance.now() - startMs) / 1_000)
  clearTimeout(timer)
  setting.interruption.removeEventListener("abort", cutOff)
  await tree.end()
  await child.exited

  const judge = (code: number): Verdict =>
    job.kind === "test"
      ? verdictOfTests(existsSync(report) ? readFileSync(report, "utf8") : "", code)
      : verdictOfScript(job, log, code)
  const { failures, outcome } = typeof end === "number" ? judge(end) : end
  if (failures === undefined) for (const path of [log, files]) rmSync(path, { recursive: true, force: true })
  return {
    job: job.name,
    outcome,
    at: new Date().toISOString(),
    commit: setting.commit,
    ...(job.isSeeded && { seed }),
    seconds,
    cpuSeconds: tenths(Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1e6),
    load: tenths(loadavg()[0] ?? 0),
    ...(failures !== undefined && { failures, log, files })
  }
}
