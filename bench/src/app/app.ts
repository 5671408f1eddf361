/** `bench app`: an application's calls on the package `reefkv`, beside SQLite, Postgres, BullMQ and pg-boss. */
import { rmSync } from "node:fs"
import { chmod, mkdir, mkdtemp } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { buildProgram } from "../embedded/buildPackage.ts"
import { nodeOnPath, runtimeName } from "../embedded/firstWrites.ts"
import { environment, environmentLine, writeJson } from "../report.ts"
import { sized } from "../tiny.ts"
import { type Pairing, pairedPlansOf } from "./paired/pairedPlans.ts"
import { pairedTablesOf } from "./paired/pairedTables.ts"
import { runPaired } from "./paired/runPaired.ts"
import { directoryInMemory } from "./paired/steady.ts"
import { installLibrariesFor, missingFor, serverVersionsFor } from "./peers.ts"
import { failuresOfOther, problemsOf } from "./problems.ts"
import { runPlan, type Setup } from "./runPlan.ts"
import { isRoot } from "./servers.ts"
import { type Choice, isReefkv, type Plan, plansOf } from "./suites.ts"
import { tablesOf } from "./tables.ts"
import { ownVersion, type Version, versionIn } from "./versions.ts"

export const appDefaults = { scale: 1, seconds: 5, rounds: 1 } as const

export interface AppOptions extends Choice {
  readonly scale: number
  readonly seconds: number
  readonly rounds: number
  readonly firstPort: number | undefined
  /** Default: the Node on PATH. */
  readonly node: string | undefined
  /** A built package that is measured in place of this checkout. */
  readonly package: string | undefined
  readonly paired: Pairing | undefined
  /** The directories of other checkouts or built packages, which are measured as further systems. */
  readonly against: ReadonlyArray<string>
  /** The systems that `against` applies to. Default: all. */
  readonly againstSystems?: ReadonlyArray<string> | undefined
  /** The directory for CPU profiles. */
  readonly profile: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}

const buildAppProgram = (directory: string): Promise<string> =>
  buildProgram("runPhase", directory, join(import.meta.dir, "program"))

const buildOthers = (versions: ReadonlyArray<Version>, directory: string): Promise<Setup["others"]> =>
  Promise.all(
    versions.map(async ({ build, folder }, i) => ({
      label: versions.length === 1 ? undefined : folder,
      reefkvModule: await build(join(directory, `other-${i}`))
    }))
  )

const withoutMissing = (plans: ReadonlyArray<Plan>): ReadonlyArray<Plan> => {
  for (const system of new Set(plans.flatMap(({ systems }) => systems))) {
    const missing = missingFor(system)
    if (missing !== undefined) console.log(`${system} is left out: ${missing} is not on the PATH`)
  }
  return plans
    .map((plan) => ({ ...plan, systems: plan.systems.filter((system) => missingFor(system) === undefined) }))
    .filter(({ systems }) => systems.length > 0)
}

const findNode = (given: string | undefined): string => {
  const node = given === undefined ? sized(nodeOnPath()[0], process.execPath) : Bun.which(given)
  if (typeof node === "string") return node
  throw new Error(given === undefined ? "app needs Node 26 or later on the PATH" : `--node: ${given} is no program`)
}

const prepare = async (
  options: AppOptions,
  plans: ReadonlyArray<Plan>,
  own: Version,
  against: ReadonlyArray<Version>,
  node: string,
  directory: string
): Promise<Setup> => {
  const systems = plans.flatMap((plan) => plan.systems)
  installLibrariesFor(systems)
  // Postgres then runs as another user, who must reach its data.
  if (isRoot()) await chmod(directory, 0o711)
  const profileDirectory = options.profile === undefined ? undefined : resolve(options.profile)
  if (profileDirectory !== undefined) await mkdir(profileDirectory, { recursive: true })
  const { firstPort, rounds, scale, seconds } = options
  const hasReefkv = systems.some(isReefkv)
  const [reefkvModule, others, program] = await Promise.all([
    // A run of the other systems alone never imports the package.
    hasReefkv || systems.includes("tikv") ? own.build(join(directory, "package")) : "",
    hasReefkv ? buildOthers(against, directory) : [],
    buildAppProgram(directory)
  ])
  const onProgress = (line: string) => console.error(line)
  return {
    node: [node],
    program,
    firstPort,
    reefkvModule,
    others,
    againstSystems: options.againstSystems,
    directory,
    profileDirectory,
    rounds,
    scale,
    seconds,
    onProgress
  }
}

const measure = async (plan: Plan, setup: Setup, pairing: Pairing | undefined) => {
  if (pairing !== undefined) {
    const run = await runPaired(plan, setup, pairing)
    return { run, text: pairedTablesOf(run), problems: run.problems }
  }
  const run = await runPlan(plan, setup)
  return { run, text: [tablesOf(run), ...failuresOfOther(run)].join("\n"), problems: problemsOf(run) }
}

export const benchApp = async (options: AppOptions): Promise<void> => {
  if (process.platform !== "linux") throw new Error("app needs Linux, because it reads its figures from /proc")
  const { paired } = options
  const own = options.package === undefined ? ownVersion : versionIn("package", options.package)
  const against = options.against.map((folder) => versionIn("against", folder))
  if (paired !== undefined && against.length === 0) throw new Error("--paired needs --against")
  const node = findNode(options.node)
  const plans = paired === undefined ? withoutMissing(plansOf(options)) : pairedPlansOf(options)
  if (plans.length === 0) throw new Error("no system is left to measure")
  const env = environment(undefined)
  const runtime = runtimeName(node)
  const servers = serverVersionsFor(plans.flatMap(({ systems }) => systems))
  console.log(`${environmentLine(env)}\nmeasured on ${[runtime, ...servers].join(", ")}`)

  if (own !== ownVersion) console.log(`${own.folder} is measured in place of this checkout`)
  if (paired?.plantPercent) console.log(`a slowdown of ${paired.plantPercent}% is planted in this version`)

  const parent = options.directory ?? (paired === undefined ? tmpdir() : directoryInMemory())
  const directory = await mkdtemp(join(resolve(parent), "reefkv-bench-app-"))
  const remove = () => rmSync(directory, { recursive: true, force: true, maxRetries: 10 })
  // An interrupted run would leave hundreds of megabytes.
  process.once("exit", remove)
  try {
    const setup = await prepare(options, plans, own, against, node, directory)
    const runs: Array<unknown> = []
    const problems: Array<string> = []
    for (const plan of plans) {
      const measured = await measure(plan, setup, paired)
      runs.push(measured.run)
      problems.push(...measured.problems.map((problem) => `${plan.suite}, ${problem}`))
      console.log(`\n${measured.text}\n`)
      await writeJson(options.json, { bench: "app", environment: env, runtime, servers, options, results: runs })
    }
    if (problems.length > 0) throw new Error(problems.join("\n"))
  } finally {
    process.off("exit", remove)
    remove()
  }
}
