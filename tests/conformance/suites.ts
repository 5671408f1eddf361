/**
 * `bun run conformance suites FOLDER [NAME]`: client-go's own integration tests, unchanged, on clusters of real processes. FOLDER
 * is a checkout of github.com/tikv/client-go, NAME a regular expression for the names of tests.
 *
 * The tests expect what client-go's CI starts: one store, whose regions do not split by themselves. They import four packages
 * of TiDB, of which go/tidb has the used names; TiDB itself takes half an hour to build.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { startCluster } from "./cluster.ts"
import type { ApiVersion } from "./programs.ts"

/** One test has a loop of requests that time out by design, and takes minutes. */
const testTimeoutSeconds = 600
const regionBytes = 256 * 1024 * 1024

const suites: ReadonlyArray<{ readonly folder: string; readonly apiVersion: ApiVersion }> = [
  { folder: "integration_tests/raw", apiVersion: "default" },
  { folder: "integration_tests/raw", apiVersion: "v2" },
  { folder: "integration_tests", apiVersion: "default" }
]

const run = async (command: ReadonlyArray<string>, cwd: string): Promise<string> => {
  const child = Bun.spawn([...command], { cwd, stdout: "pipe", stderr: "pipe" })
  const [output, errors] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()])
  const exitCode = await child.exited
  // The output of tests is read line by line; a failed test is no reason to stop.
  if (exitCode !== 0 && !output.includes("=== RUN"))
    throw new Error(`${command.join(" ")}: exit code ${exitCode}\n${errors}`)
  return output
}

/** A copy of the tests' go.mod that takes client-go from `checkout` and TiDB's names from go/tidb. */
const writeModule = async (checkout: string, directory: string): Promise<string> => {
  const original = join(checkout, "integration_tests", "go.mod")
  const module = join(directory, "suites.mod")
  await Bun.write(module, Bun.file(original))
  await Bun.write(join(directory, "suites.sum"), Bun.file(original.replace(/mod$/, "sum")))
  const replacements = [
    ["github.com/tikv/client-go/v2", checkout],
    ["github.com/pingcap/tidb", join(import.meta.dir, "go", "tidb")]
  ]
  await run(["go", "mod", "edit", ...replacements.map(([name, path]) => `-replace=${name}=${path}`), module], directory)
  return module
}

/** The outcome of each test without tests inside, by name. */
const outcomesIn = (output: string): ReadonlyMap<string, "PASS" | "FAIL" | "SKIP"> => {
  const outcomes = new Map<string, "PASS" | "FAIL" | "SKIP">()
  // A test that never ended was under way when the time was over, or when another one panicked.
  for (const [, name = ""] of output.matchAll(/^=== RUN +(\S+)$/gm)) outcomes.set(name, "FAIL")
  for (const [, outcome, name = ""] of output.matchAll(/^ *--- (PASS|FAIL|SKIP): (\S+) /gm)) {
    outcomes.set(name, outcome as "PASS" | "FAIL" | "SKIP")
  }
  const names = [...outcomes.keys()]
  return new Map([...outcomes].filter(([name]) => !names.some((other) => other.startsWith(`${name}/`))))
}

export const runSuites = async (
  folder: string,
  name = "."
): Promise<{ readonly passed: number; readonly failed: number }> => {
  const checkout = resolve(folder)
  const directory = await mkdtemp(join(tmpdir(), "reefkv-suites-"))
  const module = await writeModule(checkout, directory)
  let passed = 0
  let failed = 0
  const count = (test: string, outcome: "PASS" | "FAIL" | "SKIP"): void => {
    if (outcome === "SKIP") console.log(`skipped by the test itself: ${test}`)
    else if (outcome === "PASS") passed++
    else {
      failed++
      console.log(`FAIL ${test}`)
    }
  }
  for (const suite of suites) {
    const cwd = join(checkout, suite.folder)
    const binary = join(directory, `${suite.folder.replaceAll("/", "-")}.test`)
    await run(["go", "test", "-c", "-vet=off", "-mod=mod", `-modfile=${module}`, "-o", binary, "."], cwd)
    const tests = (await run([binary, "-test.list", name], cwd)).split("\n").filter((line) => line.startsWith("Test"))
    if (tests.length === 0) continue
    console.log(`\n== ${suite.folder}, stores of API version ${suite.apiVersion}`)
    const data = await mkdtemp(join(directory, suite.apiVersion))
    const cluster = await startCluster(data, suite.apiVersion, { stores: 1, regionBytes })
    for (const test of tests) {
      const flags = ["-with-tikv", "-pd-addrs", `http://${cluster.address}`, "-test.timeout", `${testTimeoutSeconds}s`]
      const output = await run([binary, "-test.v", "-test.run", `^${test}$`, ...flags], cwd)
      const outcomes = outcomesIn(output)
      for (const [one, outcome] of outcomes) count(one, outcome)
      console.log(`${test}: ${outcomes.size} tests`)
    }
    await cluster.stop()
  }
  await rm(directory, { recursive: true })
  return { passed, failed }
}
