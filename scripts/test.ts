/**
 * `bun run test`: the checks, and the tests of the tier `quick` on all cores (tiers.ts). `bun run test:system`: the tier
 * `system`. Other arguments are passed on to `bun test` (a folder, a name), which then runs what they select, of any tier.
 * `--changed` runs only the quick tests that the changes since their last recorded run can affect.
 * `--conformance` adds the short run of the real clients. The last line counts tests.
 */

import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { RunFiles } from "./changed/runChanged.ts"
import { runChecks } from "./checks.ts"
import { runLanes } from "./lanes.ts"
import type { Report } from "./report.ts"
import {
  canHaveOwnNetwork,
  concurrentTestsMax,
  exactly,
  fewerGoCollections,
  finish,
  lowerPriority,
  quickRuntime,
  runTests,
  withoutThreads
} from "./runTests.ts"
import { buildTestExecutable } from "./testExecutable.ts"
import { filesOf, root } from "./tiers.ts"

type Env = Readonly<Record<string, string>>

/**
 * The clients run for seconds, so Go and Maven need less time without optimizations and debug data. To vet the guide's
 * example, `go test` would analyse all its dependencies. `bun run conformance` and the hunt keep the defaults.
 */
const clientsEnv = {
  ...process.env,
  GOFLAGS: `${process.env["GOFLAGS"] ?? ""} '-gcflags=all=-N -l -dwarf=false' -ldflags=-w -vet=off`,
  GOGC: "400",
  MAVEN_OPTS: `${process.env["MAVEN_OPTS"] ?? ""} -XX:TieredStopAtLevel=1`
}
/** Below that of all tests, because a build has no timeout. */
const buildPriority = 10

/** Where their languages are absent, the real clients say so and count nothing. */
const runConformance = async (env: Env = {}): Promise<Report> => {
  const startedMs = performance.now()
  const child = Bun.spawn([process.execPath, "conformance/run.ts", "--short"], {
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
const inParallel = ["--parallel", "--no-isolate", "--timings=scripts/timings.json"]

const ofTier = ["--only-failures"]

/** Loaded on demand, because it brings a parser that the plain command does not need. */
const changed = () => import("./changed/runChanged.ts")

const runQuickFiles: RunFiles = async (files, moreFlags, options) => {
  // Without files, `bun test` would run all.
  if (files.length === 0) return []
  const env = { ...quickRuntime, ...options.env }
  return [await runTests([...inParallel, ...moreFlags, ...ofTier, ...exactly(files)], { ...options, env })]
}

const runQuick = async (isChangedOnly: boolean): Promise<ReadonlyArray<Report>> => {
  const files = filesOf("quick")
  const checked = runChecks()
  const reports = isChangedOnly
    ? await (await changed()).runChanged(root, files, runQuickFiles)
    : await runQuickFiles(files, [], {})
  if (!isChangedOnly && reports.some(({ failed }) => failed > 0)) (await changed()).recordFailures(root, reports)
  return [await checked, ...reports]
}

/** Fills the compilers' caches. The run of the clients builds again, and reports a build that fails. */
const buildClients = (): Promise<number> => {
  const child = Bun.spawn([process.execPath, "conformance/run.ts", "build", "--short"], {
    cwd: root,
    env: clientsEnv,
    stdout: "inherit"
  })
  lowerPriority(child.pid, buildPriority)
  return child.exited
}

const runAllSystem = (env: Env, hasClients: boolean): Promise<ReadonlyArray<Report>> => {
  const built = hasClients ? buildClients() : Promise.resolve()
  return runLanes({
    files: filesOf("system"),
    hasOwnNetworks: canHaveOwnNetwork(),
    run: ({ files, isLowPriority, kind }) =>
      runTests([`--max-concurrency=${concurrentTestsMax}`, ...ofTier, ...exactly(files)], {
        env: { ...env, ...(kind === "patient" && withoutThreads) },
        hasOwnNetwork: kind === "offline",
        isLowPriority
      }),
    afterOnline: async () => (hasClients ? [await built.then(() => runConformance(env))] : [])
  })
}

const runSystem = async (selection: ReadonlyArray<string>, hasClients: boolean): Promise<ReadonlyArray<Report>> => {
  const scratch = mkdtempSync(join(tmpdir(), "reefkv-system-"))
  process.once("exit", () => rmSync(scratch, { recursive: true }))
  const env = { ...fewerGoCollections, ...(await buildTestExecutable()), TEST_TARBALL: join(scratch, "reefkv.tgz") }
  if (selection.length > 0)
    return [await runTests(selection, { env }), ...(hasClients ? [await runConformance(env)] : [])]
  return runAllSystem(env, hasClients)
}

const args = process.argv.slice(2)
const selection = args.filter((argument) => !["--changed", "--conformance", "--system"].includes(argument))
const hasClients = args.includes("--conformance")
if (args.includes("--changed") && (selection.length > 0 || args.includes("--system"))) {
  console.error("--changed chooses among all quick tests. It cannot be combined with --system, files or filters.")
  process.exit(2)
}
// CI always runs everything.
const isChangedOnly = args.includes("--changed") && !process.env["CI"]
if (args.includes("--system")) finish(await runSystem(selection, hasClients))
const reports = selection.length > 0 ? [await runTests(selection)] : await runQuick(isChangedOnly)
finish(hasClients ? [...reports, await runConformance()] : reports)
