/**
 * `bun run conformance [go|java|python|rust]`: starts clusters of real processes and drives them with TiKV's real
 * clients; see programs.ts. Then it runs the examples of docs/guide/test.md. A language that is not installed is
 * skipped, and the run says so. The last line is `N passed, N failed`, and counts groups of checks; see counts.ts.
 *
 * `--short`, also after a suite: only the ledger, those examples and the clients of `shortBuilds`, as in CI.
 * `bun run conformance build`: only builds the programs. A later run with `--built` uses them as they are.
 * `bun run conformance failover`: only kills a node under the clients; see failover.ts.
 * `bun run conformance deaths`: only reads the commits of dead clients; see deaths.ts.
 * `bun run conformance ledger`: only checks that acknowledged commits are visible; see ledger.ts.
 * `bun run conformance containers`: builds and runs what deploy/ has for Docker; see containers.ts.
 * `bun run conformance h2spec`: tests HTTP/2 on the ports of a scheduler and a store; see h2spec.ts.
 * `bun run conformance pd PATH`: runs stores and client under the real PD whose binary is at PATH; see pd.ts.
 * `bun run conformance suites FOLDER [NAME]`: runs client-go's own integration tests; see suites.ts.
 * `bun run conformance tikv [PART...]`: runs our client, tools and scheduler with a real TiKV; see tikv/runTikv.ts.
 */

import { mkdir, mkdtemp, rm } from "node:fs/promises"
import { homedir, tmpdir } from "node:os"
import { join } from "node:path"
import { inheritOrBuildTestExecutable } from "../../scripts/testExecutable.ts"
import { startCluster } from "./cluster.ts"
import { runContainers } from "./containers.ts"
import { type Counts, countsOf, totalLine } from "./counts.ts"
import { runDeaths } from "./deaths.ts"
import { runFailover } from "./failover.ts"
import { readGuide } from "./guide/readGuide.ts"
import { runH2spec } from "./h2spec.ts"
import { runLedger } from "./ledger.ts"
import { runPd } from "./pd.ts"
import {
  apiVersions,
  type BuildName,
  builds,
  dyingPrograms,
  failoverPrograms,
  type Language,
  languages,
  ledgerPrograms,
  type Program,
  programs
} from "./programs.ts"
import { runSuites } from "./suites.ts"
import { runTikv, whyNotRunnable } from "./tikv/runTikv.ts"

const programTimeoutMs = 300_000
/** Of what a failed program wrote to its standard error. */
const errorCharactersMax = 2_000
/** Kept between runs and clones, as Go and Maven keep their caches, so that only changes are built. */
const builtFolder = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "reefkv-conformance")

/**
 * The clients of `--short`. Each version of client-go compiles its own gRPC, so only the guide's version is among them.
 * client-py wraps client-rust, which therefore runs only in the ledger and in the guide's example.
 */
const shortBuilds: ReadonlyArray<BuildName> = ["client-go-v2.0.7", "client-java", "client-py"]
const isShort = process.argv.includes("--short")
const ledgerBuilds: ReadonlyArray<BuildName> = isShort
  ? [...shortBuilds, "client-rust"]
  : ledgerPrograms.map(({ build }) => build)
const [suite, ...rest] = process.argv.slice(2).filter((argument) => !["--built", "--short"].includes(argument))
const [path, name] = rest

const isChosen = (name: BuildName, installed: ReadonlyArray<Language>): boolean =>
  installed.includes(builds[name].language) && (!isShort || shortBuilds.includes(name))

const isBuilt = (name: BuildName, installed: ReadonlyArray<Language>): boolean =>
  ledgerBuilds.includes(name)
    ? installed.includes(builds[name].language)
    : suite !== "ledger" && isChosen(name, installed)

const seconds = (sinceMs: number): string => `${((performance.now() - sinceMs) / 1000).toFixed(1)} s`

/** The first of the language's commands that does not answer. */
const failingCommandOf = async (language: Language): Promise<string | undefined> => {
  const options = { cwd: join(import.meta.dir, language), stdout: "ignore", stderr: "ignore" } as const
  for (const command of languages[language]) {
    if (Bun.which(command[0]) === null || (await Bun.spawn([...command], options).exited) !== 0)
      return command.join(" ")
  }
  return undefined
}

/** Returns the builds that failed. */
const buildAll = async (installed: ReadonlyArray<Language>): Promise<ReadonlySet<BuildName>> => {
  await mkdir(builtFolder, { recursive: true })
  const failed = new Set<BuildName>()
  for (const name of Object.keys(builds) as ReadonlyArray<BuildName>) {
    const { commands, folder: cwd } = builds[name]
    if (!isBuilt(name, installed)) continue
    const started = performance.now()
    for (const command of commands(join(builtFolder, name))) {
      if ((await Bun.spawn([...command], { cwd, stdout: "inherit", stderr: "inherit" }).exited) === 0) continue
      failed.add(name)
      break
    }
    console.log(`${failed.has(name) ? "FAIL build" : "built"} ${name} in ${seconds(started)}`)
  }
  return failed
}

const runProgram = async ({ build, run, shortFlags = [] }: Program, address: string, certificates: string) => {
  const started = performance.now()
  const command = [...run(join(builtFolder, build), address, certificates), ...(isShort ? shortFlags : [])]
  const child = Bun.spawn(command, { stdout: "pipe", stderr: "pipe" })
  const deadline = setTimeout(() => child.kill(), programTimeoutMs)
  const [output, errors] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()])
  const exitCode = await child.exited
  clearTimeout(deadline)
  // The clients' own log lines begin with a bracketed time.
  console.log(
    output
      .split("\n")
      .filter((line) => line !== "" && !line.startsWith("[20") && !totalLine.test(line))
      .join("\n")
  )
  console.log(`took ${seconds(started)}`)
  const counts = countsOf(output, exitCode)
  if (counts.failed > 0) console.log(`FAIL exit code ${exitCode}:\n${errors.slice(-errorCharactersMax)}`)
  return counts
}

const finish = (passed: number, failed: number): never => {
  console.log(`\n${passed} passed, ${failed} failed`)
  process.exit(failed === 0 ? 0 : 1)
}

if (suite === "suites") {
  if (path === undefined) {
    console.error("give the folder of a checkout of github.com/tikv/client-go after `suites`")
    process.exit(2)
  }
  const { failed, passed } = await runSuites(path, name)
  finish(passed, failed)
}
if (suite === "tikv") {
  const refusal = whyNotRunnable(rest)
  if (refusal !== undefined) {
    console.error(refusal)
    process.exit(2)
  }
  const { failed, passed } = await runTikv(rest)
  finish(passed, failed)
}
if (suite === "containers") {
  const counts = await runContainers()
  if (counts === undefined) {
    console.log("skipped: no Docker engine answers")
    process.exit(0)
  }
  finish(counts.passed, counts.failed)
}
if (suite === "h2spec") {
  const counts = await runH2spec()
  if (counts === undefined) {
    console.log("skipped: go is not installed")
    process.exit(0)
  }
  finish(counts.passed, counts.failed)
}
if (suite === "pd") {
  const pdServer = path ?? process.env["REEFKV_PD_SERVER"]
  if (pdServer === undefined) {
    console.log("skipped: no pd-server; give the path of its binary after `pd`, or in REEFKV_PD_SERVER")
    process.exit(0)
  }
  const { failed, passed } = await runPd(pdServer)
  finish(passed, failed)
}
const known = Object.keys(languages) as ReadonlyArray<Language>
const wanted = known.filter((language) =>
  [undefined, "build", "deaths", "failover", "ledger", language].includes(suite)
)
if (wanted.length === 0) {
  console.error(
    `unknown suite "${suite}"; known: ${known.join(", ")}, build, containers, deaths, failover, h2spec, ledger, pd, suites, tikv`
  )
  process.exit(2)
}
const installed: Array<Language> = []
for (const language of wanted) {
  const failing = await failingCommandOf(language)
  if (failing === undefined) installed.push(language)
  else console.log(`skipped: the clients for ${language} were not run, because \`${failing}\` fails`)
}
if (installed.length === 0) process.exit(0)
const failedBuilds = process.argv.includes("--built") ? new Set<BuildName>() : await buildAll(installed)
if (suite === "build") process.exit(failedBuilds.size === 0 ? 0 : 1)
// Tests that run beside the clients may be using the executable.
Object.assign(process.env, await inheritOrBuildTestExecutable())
let checks = 0
let passed = 0
let failed = failedBuilds.size
const add = (counts: Counts): void => {
  checks += counts.checks
  passed += counts.passed
  failed += counts.failed
}
const runnable = <One extends Pick<Program, "build" | "run">>(all: ReadonlyArray<One>, isWanted = isChosen) =>
  all
    .filter(({ build }) => isWanted(build, installed) && !failedBuilds.has(build))
    .map((one) => ({ ...one, command: (address: string) => one.run(join(builtFolder, one.build), address, "") }))
if (suite !== "deaths" && suite !== "failover") add(await runLedger(runnable(ledgerPrograms, isBuilt)))
if (suite === "ledger") finish(passed, failed)
if (suite !== "deaths") for (const counts of await runFailover(runnable(failoverPrograms))) add(counts)
if (suite === "failover") finish(passed, failed)
const directory = await mkdtemp(join(tmpdir(), "reefkv-conformance-"))
add(await runDeaths(runnable(dyingPrograms), join(directory, "deaths")))
if (suite === "deaths") {
  await rm(directory, { recursive: true })
  finish(passed, failed)
}
const certificates = join(directory, "certificates")
const clusters = [
  ...apiVersions.map((apiVersion) => ({ apiVersion, usesTls: false })),
  { apiVersion: "default" as const, usesTls: true }
]
for (const { apiVersion, usesTls } of clusters) {
  const chosen = programs.filter(
    (one) =>
      one.apiVersion === apiVersion &&
      (one.usesTls ?? false) === usesTls &&
      isChosen(one.build, installed) &&
      !failedBuilds.has(one.build)
  )
  if (chosen.length === 0) continue
  const cluster = await startCluster(join(directory, usesTls ? "tls" : apiVersion), apiVersion, {
    certificates: usesTls ? certificates : undefined
  })
  for (const program of chosen) {
    console.log(`\n== ${program.name}`)
    add(await runProgram(program, cluster.address, certificates))
  }
  await cluster.stop()
}
for (const language of installed) {
  const isGood = await readGuide(language, join(directory, "guide", language), builtFolder)
  if (isGood) passed++
  else failed++
}
await rm(directory, { recursive: true })
console.log(`\nThe groups made ${checks} assertions and operations.`)
finish(passed, failed)
