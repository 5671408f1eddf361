/**
 * `bun run test`: the tests of the tier `quick` (tiers.ts) that are not listed as slow. `--slow` runs the listed ones and
 * the checks, and `--all` both parts. `bun run test:system`: the tier `system`. Other arguments are passed on to
 * `bun test` (a folder, a name), which then runs what they select, of any tier.
 * `--changed` runs only the quick tests that the changes since their last recorded run can affect.
 * `--conformance` adds the short run of the real clients. The last line counts tests.
 */

import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { RunFiles } from "./changed/runChanged.ts"
import { runChecks } from "./checks.ts"
import { installReleases } from "./installReleases.ts"
import { type Batch, runLanes } from "./lanes.ts"
import { hasIdleCore, type MemoryNeed, workerCount } from "./machine.ts"
import type { Report } from "./report.ts"
import {
  canHaveOwnNetwork,
  clusterRuntime,
  concurrencyFlag,
  exactly,
  fewerGoCollections,
  finish,
  lowerPriority,
  lowestPriority,
  lowPriority,
  quickRuntime,
  runTests
} from "./runTests.ts"
import { filesOfPart, type Part, selectsNothing } from "./shortRun.ts"
import { buildTestExecutable } from "./testExecutable.ts"
import { filesOf, root } from "./tiers.ts"

type Env = Readonly<Record<string, string>>

/**
 * The clients run for seconds, so Go and Maven need less time without optimizations and debug data. To vet the guide's
 * example, `go test` would analyse all its dependencies. `bun run conformance` and the hunt keep the defaults.
 */
const clientsEnv = {
  ...process.env,
  ...clusterRuntime,
  GOFLAGS: `${process.env["GOFLAGS"] ?? ""} '-gcflags=all=-N -l -dwarf=false' -ldflags=-w -vet=off`,
  GOGC: "400",
  MAVEN_OPTS: `${process.env["MAVEN_OPTS"] ?? ""} -XX:TieredStopAtLevel=1`
}

/** Where their languages are absent, the real clients say so and count nothing. */
const runConformance = async (env: Env = {}, flags: ReadonlyArray<string> = []): Promise<Report> => {
  const startedMs = performance.now()
  const child = Bun.spawn([process.execPath, "tests/conformance/run.ts", "--short", ...flags], {
    cwd: root,
    env: { ...clientsEnv, ...env },
    stdout: "pipe",
    stderr: "inherit"
  })
  const output = await new Response(child.stdout).text()
  console.log(`${output}\nThe real clients took ${((performance.now() - startedMs) / 1000).toFixed(0)} s`)
  const [, passed = 0, failed = 0] = /(?:^|\n)(\d+) passed, (\d+) failed\s*$/.exec(output) ?? []
  if ((await child.exited) === 0) return { passed: Number(passed), failed: 0, failures: [] }
  return { passed: Number(passed), failed: Math.max(1, Number(failed)), failures: ["the real clients"] }
}

/** A worker keeps its modules from file to file: loading them again for each would take longer than most tests. */
const inParallel = (workers: number) => [`--parallel=${workers}`, "--no-isolate", "--timings=scripts/timings.json"]

const shortNeed: MemoryNeed = { workerBytes: 0.9e9, otherBytes: 0.2e9 }
/** The checks run beside the slow files. */
const fullNeed: MemoryNeed = { workerBytes: 2.2e9, otherBytes: 2.5e9 }
/**
 * The allocator returns freed memory, or each worker would stay as large as its largest test. The collector lets the heap
 * grow by the size of the machine's memory, so it gets a worker's share instead.
 */
const shortRuntime = { ...quickRuntime, MIMALLOC_PURGE_DELAY: "100", BUN_JSC_forceRAMSize: `${shortNeed.workerBytes}` }

/** Loaded on demand, because it brings a parser that the plain command does not need. */
const changed = () => import("./changed/runChanged.ts")

const runQuick = async (part: Part, isChangedOnly: boolean): Promise<ReadonlyArray<Report>> => {
  const isShort = part === "short"
  const workers = workerCount(isShort ? shortNeed : fullNeed)
  const runQuickFiles: RunFiles = async (some, moreFlags, options) => {
    // Without files, `bun test` would run all.
    if (some.length === 0) return []
    console.log(`Test files: ${some.length}, workers: ${workers}`)
    const env = { ...(isShort ? shortRuntime : quickRuntime), ...options.env }
    const flags = [...inParallel(workers), ...moreFlags]
    return [await runTests([...flags, ...exactly(some)], { ...options, env, quietFiles: some })]
  }
  const quick = filesOf("quick")
  const files = filesOfPart(part, quick)
  const checked = isShort ? undefined : runChecks()
  const reports = isChangedOnly
    ? await (await changed()).runChanged(root, files, runQuickFiles)
    : await runQuickFiles(files, [], {})
  if (!isChangedOnly && reports.some(({ failed }) => failed > 0)) (await changed()).recordFailures(root, reports)
  if (checked !== undefined) return [await checked, ...reports]
  console.log(
    `\nLeft out ${quick.length - files.length} slow files and the checks: \`bun run test --all\` includes them.`
  )
  console.log(`Left out ${filesOf("system").length} files of system tests: \`bun run test:system\` runs them.`)
  return reports
}

/** Returns the exit code. After a failure the run of the clients builds again, and reports it. */
const buildClients = (): Promise<number> => {
  const child = Bun.spawn([process.execPath, "tests/conformance/run.ts", "build", "--short"], {
    cwd: root,
    env: clientsEnv,
    stdout: "inherit"
  })
  lowerPriority(child.pid)
  return child.exited
}

/** The package, the README and the guides are in the lane `online`, which runs Bun as users do, unless a test sets these itself. */
const runtimes = { online: {}, offline: clusterRuntime, patient: quickRuntime }

const runAllSystem = (env: Env, hasClients: boolean): Promise<ReadonlyArray<Report>> => {
  const built = hasClients ? buildClients() : Promise.resolve(0)
  const run = ({ files, isLowPriority, kind }: Batch, low: number) =>
    runTests([concurrencyFlag(files), "--only-failures", ...exactly(files)], {
      env: { ...env, ...runtimes[kind] },
      hasOwnNetwork: kind === "offline",
      priority: isLowPriority ? low : undefined
    })
  return runLanes({
    files: filesOf("system"),
    hasOwnNetworks: canHaveOwnNetwork(),
    run: (batch) => run(batch, lowPriority),
    runSpare: (batch) => run(batch, lowestPriority),
    prepared: built,
    afterOnline: async () => (hasClients ? [await runConformance(env, (await built) === 0 ? ["--built"] : [])] : []),
    hasIdleCore
  })
}

const runSystem = async (selection: ReadonlyArray<string>, hasClients: boolean): Promise<ReadonlyArray<Report>> => {
  const scratch = mkdtempSync(join(tmpdir(), "reefkv-system-"))
  process.once("exit", () => rmSync(scratch, { recursive: true }))
  const installed = selection.length === 0 ? installReleases() : []
  const env = { ...fewerGoCollections, ...(await buildTestExecutable()), TEST_TARBALL: join(scratch, "reefkv.tgz") }
  if (selection.length > 0)
    return [await runTests(selection, { env }), ...(hasClients ? [await runConformance(env)] : [])]
  return [...(await installed), ...(await runAllSystem(env, hasClients))]
}

const args = process.argv.slice(2)
const ownFlags = ["--all", "--changed", "--conformance", "--slow", "--system"]
const selection = args.filter((argument) => !ownFlags.includes(argument))
const hasClients = args.includes("--conformance")
if (args.includes("--changed") && (selection.length > 0 || args.includes("--system"))) {
  console.error("--changed chooses among all quick tests. It cannot be combined with --system, files or filters.")
  process.exit(2)
}
if (args.includes("--slow") && args.some((argument) => !["--slow", "--conformance"].includes(argument))) {
  console.error("--slow runs what the plain command leaves out. It can be combined only with --conformance.")
  process.exit(2)
}
if (selectsNothing(selection)) {
  console.error(
    `The flags of this command are ${ownFlags.join(", ")}. To pass ${selection.join(" ")} to \`bun test\`, also name a folder or a file.`
  )
  process.exit(2)
}
const part = args.includes("--all") || args.includes("--changed") ? "all" : args.includes("--slow") ? "slow" : "short"
// CI always runs everything.
const isChangedOnly = args.includes("--changed") && !process.env["CI"]
if (args.includes("--system")) finish(await runSystem(selection, hasClients))
const reports = selection.length > 0 ? [await runTests(selection)] : await runQuick(part, isChangedOnly)
finish(hasClients ? [...reports, await runConformance()] : reports)
