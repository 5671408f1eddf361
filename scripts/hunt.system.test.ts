/** The hunt's jobs as real processes. */
import { afterAll, describe, expect, test } from "bun:test"
import { existsSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from "node:fs"
import { getPriority, tmpdir } from "node:os"
import { join } from "node:path"
import { awaitCondition } from "../packages/node/src/testing/awaitCondition.ts"
import { hasCommit, previousRelease } from "../tests/product/releases/checkout.ts"
import type { Job } from "./hunt/Job.ts"
import { readResults } from "./hunt/record.ts"
import { runJob } from "./hunt/runJob.ts"
import { canHaveOwnNetwork } from "./runTests.ts"
import { root } from "./tiers.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-jobs-"))
const kept: Array<string> = []
afterAll(() => {
  for (const path of [folder, ...kept]) rmSync(path, { recursive: true })
})

/** Runs the code as a job, with a record of its own. */
const run = async (kind: Job["kind"], code: string, { job = {}, secondsMax = 1_000, ...setting } = {}) => {
  const recordFolder = mkdtempSync(join(folder, "record-"))
  const file = join(recordFolder, "job.test.ts")
  writeFileSync(file, kind === "test" ? `import { test } from "bun:test"\n${code}` : code)
  const result = await runJob({ name: "a/job", kind, args: () => [file], isSeeded: true, ...job }, 7, secondsMax, {
    recordFolder,
    commit: "abc",
    env: {},
    hasOwnNetworks: false,
    hangSeconds: 3_600,
    interruption: new AbortController().signal,
    ...setting
  })
  if (result.files !== undefined) kept.push(result.files)
  expect(readdirSync(join(recordFolder, "logs"))).toHaveLength(result.outcome === "failed" ? 1 : 0)
  return result
}

test("a failure keeps its log and its temporary files, and a pass keeps none", async () => {
  const note = join(folder, "tmpdir")
  const code = `
    await Bun.write(process.env.TMPDIR + "/data", "")
    await Bun.write(${JSON.stringify(note)}, process.env.TMPDIR)
    console.log("out")
    console.error("err")`
  const { files, log, ...result } = await run("script", `${code}\nprocess.exit(3)`)
  expect(result).toMatchObject({ outcome: "failed", commit: "abc", seed: 7, failures: ["it ended with exit code 3"] })
  expect(readdirSync(files)).toEqual(["data"])
  expect(Bun.stripANSI(readFileSync(log, "utf8"))).toBe("out\nerr\n")
  expect((await run("script", code)).outcome).toBe("passed")
  expect(existsSync(readFileSync(note, "utf8"))).toBe(false)
})

test.each([
  ['test("a", () => {})', "passed", undefined],
  ['test.skip("a", () => {})', "skipped", undefined],
  ['test("a", () => { throw new Error("wrong") })', "failed", "a: wrong"],
  ['test("a", () => process.exit(0))', "failed", "reported no test"],
  ['throw new Error("at the top")', "failed", ""]
])("the test file %s has %s", async (code, outcome, failure) => {
  const result = await run("test", code)
  expect(result.outcome).toBe(outcome)
  if (failure !== undefined) expect(result.failures[0]).toContain(failure)
})

test("a script that lacks a tool is skipped", async () => {
  const job = { skipMessage: /^no Go/m }
  expect((await run("script", 'console.log("no Go")', { job })).outcome).toBe("skipped")
})

test("the time limit cuts a job off", async () => {
  expect((await run("script", "for (;;);", { secondsMax: 0.2 })).outcome).toBe("cut off")
})

test("a job that hangs has failed", async () => {
  expect((await run("script", "for (;;);", { hangSeconds: 0.2 })).failures).toEqual(["it did not end within 0.2 s"])
})

test.each([
  ["{}", { outcome: "cut off" }],
  ['{ throw new Error("wrong") }', { outcome: "failed", failures: [expect.stringMatching(/^first/)] }]
])("a job that is cut off after the test %s keeps that test's result", async (body, expected) => {
  const note = join(mkdtempSync(join(folder, "note-")), "second")
  const code = `
    test("first", () => ${body})
    test("second", () => Bun.write(${JSON.stringify(note)}, "").then(() => Bun.sleep(1e6)))`
  const interruption = new AbortController()
  const ended = run("test", code, { interruption: interruption.signal })
  await awaitCondition("the second test runs", () => existsSync(note) || undefined)
  interruption.abort()
  expect(await ended).toMatchObject(expected)
})

test("the command exits with 1 after a failure, repeats its seed, and then draws a new one", async () => {
  const record = join(folder, "rounds")
  const preload = join(folder, "fail.ts")
  // The job ends before it uses its seed, so that the result does not depend on it.
  writeFileSync(preload, 'if (process.argv.includes("--workload")) process.exit(Number(process.env.JOB_CODE))')
  const hunt = (code: string) =>
    Bun.spawn([process.execPath, "scripts/hunt.ts", "--record", record, "sim/bank"], {
      cwd: root,
      env: { TEST_EXECUTABLE: "", ...process.env, BUN_OPTIONS: `--preload=${preload}`, JOB_CODE: code },
      stdout: "ignore"
    }).exited
  const codes = [await hunt("3"), await hunt("0"), await hunt("0")]
  const [failure, repeat, next] = readResults(record)
  kept.push(failure.files)
  expect(codes).toEqual([1, 0, 0])
  expect(repeat.seed).toBe(failure.seed)
  expect(next.seed).not.toBe(failure.seed)
})

test.skipIf(!hasCommit(previousRelease.commit))("the command installs the previous release for its tests", async () => {
  // A file in place of the cache makes the install fail at once, so this test downloads nothing.
  const cache = join(folder, "cache")
  writeFileSync(cache, "")
  const args = ["--record", join(folder, "installs"), "--minutes", "0.001", "packages/wire/test/keys/keys.test.ts"]
  const hunt = Bun.spawn([process.execPath, "scripts/hunt.ts", ...args], {
    cwd: root,
    env: { TEST_EXECUTABLE: "", ...process.env, XDG_CACHE_HOME: cache },
    stdout: "ignore",
    stderr: "pipe"
  })
  expect(await hunt.stderr.text()).toContain(join(cache, "reefkv-releases"))
  expect(await hunt.exited).toBe(0)
})

test.skipIf(!canHaveOwnNetwork())("only a job that installs is in the machine's network", async () => {
  const own = JSON.stringify(readlinkSync("/proc/self/ns/net"))
  const code = `process.exit(require("fs").readlinkSync("/proc/self/ns/net") === ${own} ? 0 : 1)`
  expect((await run("script", code, { hasOwnNetworks: true, job: { isOnline: true } })).outcome).toBe("passed")
  expect((await run("script", code, { hasOwnNetworks: true })).outcome).toBe("failed")
})

describe.skipIf(process.platform !== "linux")("no process is left", () => {
  const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, "utf8") : "")
  const isRunning = (pid: string): boolean => /\) [^Z] /.test(textOf(`/proc/${pid}/stat`))

  /** Starts a process that ignores SIGTERM, and waits until that has written its pid. */
  const stubborn = (note: string, detached: boolean): string => `
    const command = ["sh", "-c", 'trap "" TERM; echo $$ > "$0"; exec sleep 1000', ${JSON.stringify(note)}]
    Bun.spawn(command, { detached: ${detached} }).unref()
    while (Bun.file(command[3]).size === 0) await Bun.sleep(10)`

  test("by a job that ends before its child", async () => {
    const note = join(folder, "orphan")
    expect((await run("script", stubborn(note, false))).outcome).toBe("passed")
    expect(textOf(note)).toMatch(/^\d+\n$/)
    expect(isRunning(textOf(note).trim())).toBe(false)
  })

  test("by an interrupted job whose child has a session of its own", async () => {
    const note = join(folder, "detached")
    const interruption = new AbortController()
    const ended = run("script", `${stubborn(note, true)}\nawait Bun.sleep(1e6)`, { interruption: interruption.signal })
    const pid = await awaitCondition("the child runs", () => textOf(note).trim() || undefined)
    expect(isRunning(pid)).toBe(true)
    interruption.abort()
    expect((await ended).outcome).toBe("cut off")
    expect(isRunning(pid)).toBe(false)
  })

  test("by Ctrl-C, and the record has the job as cut off", async () => {
    const record = join(folder, "interrupted")
    const args = ["--record", record, "--seed", "5", "sim/aging"]
    const hunt = Bun.spawn(["nice", "-n", "1", process.execPath, "scripts/hunt.ts", ...args], {
      cwd: root,
      // The job needs none, so none is built.
      env: { TEST_EXECUTABLE: "", ...process.env }
    })
    // Its parent is the hunt, and it leads its process group and its session.
    const isJob = (pid: string) =>
      /^\d+$/.test(pid) && textOf(`/proc/${pid}/stat`).includes(` ${hunt.pid} ${pid} ${pid} `)
    const job = await awaitCondition("the job runs", () => readdirSync("/proc").find(isJob), 100_000)
    if (existsSync("/proc/self/autogroup")) {
      const isNice = () => textOf(`/proc/${job}/autogroup`).endsWith(` nice ${getPriority(hunt.pid)}\n`)
      await awaitCondition("the job's session has the hunt's priority", () => isNice() || undefined)
    }
    hunt.kill("SIGINT")
    expect(await hunt.exited).toBe(130)
    expect(await hunt.stdout.text()).toEndWith("1 cut off, 0 left for the next hunt\n0 passed, 0 failed\n")
    expect(isRunning(job)).toBe(false)
    expect(readResults(record)).toMatchObject([{ job: "sim/aging", outcome: "cut off", seed: 5 }])
  })
})
