/**
 * `bun run test:released [--release 0.5] [--system] [--list] [--verbose] [FILE...]`: runs the quick tests of each release
 * against today's source, or with `--system` its other tests. FILE is a part of a path. Without one, files and single quick
 * tests that are unchanged today are left out. `--list` runs no test, and prints what would happen to each file.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { parseCases, type TestCase } from "../report.ts"
import { exactly, quickRuntime, testTimeoutMs } from "../runTests.ts"
import { inheritOrBuildTestExecutable } from "../testExecutable.ts"
import { root } from "../tiers.ts"
import { type Difference, parseDifferences, problemsOf } from "./differences.ts"
import { withCurrentOutput, withCurrentPhrases } from "./phrases.ts"
import { outcomeOf, outcomes, type ReleasedFile, summaryOf } from "./plan.ts"
import { type ReleaseTree, releaseTree, testFolder } from "./ReleaseTree.ts"
import { commits } from "./releases.ts"
import { relinked } from "./relink.ts"
import { fingerprint, publicTests, type ReleasedTest, testPrints, testPrintsInCi, tierOfCopy } from "./select.ts"
import { withoutTests } from "./singleTests.ts"

interface Options {
  readonly filters: ReadonlyArray<string>
  readonly list?: boolean
  readonly system?: boolean
  readonly verbose?: boolean
}

/** By fingerprint, so that a file that two releases share runs once. */
const results = new Map<string, ReadonlyArray<TestCase>>()
/** The fingerprints of the single tests that must pass in an earlier release. */
const passingEarlier = new Set<string>()
/** The fingerprints of the files of which no single test is left. */
const emptied = new Set<string>()
const problems: Array<string> = []

/** As in differences.txt. */
const shortName = ({ file }: ReleasedTest): string => file.replace(`${testFolder}/`, "").replace(/^packages\//, "")

/** An accepted difference in these files waits until its timeout. Their other tests are short, so they get a shorter one. */
const waitingFiles: ReadonlyArray<string> = ["counters.test.ts"]
const waitingTimeoutMs = 20_000

const run = async (
  { folder, variantsOf }: ReleaseTree,
  tests: ReadonlyArray<ReleasedTest>,
  { filters, system, verbose }: Options,
  timeoutMs: number
): Promise<ReadonlyArray<TestCase>> => {
  if (tests.length === 0) return []
  for (const file of new Set(tests.flatMap(({ sources }) => sources))) {
    const path = join(folder, file)
    if (file.endsWith(".ts")) writeFileSync(path, await relinked(file, withCurrentPhrases(readFileSync(path, "utf8"))))
    else if (file.endsWith(".md")) writeFileSync(path, withCurrentOutput(readFileSync(path, "utf8")))
  }
  const report = join(folder, "released.xml")
  const flags = ["--only-failures", `--timeout=${timeoutMs}`, "--reporter=junit", `--reporter-outfile=${report}`]
  const variants = system || filters.length > 0 ? [] : tests.flatMap(({ file }) => variantsOf(file))
  if (variants.length > 0) flags.push(`--test-name-pattern=^(?!.*(?:${variants.map(RegExp.escape).join("|")}))`)
  const child = Bun.spawn([process.execPath, "test", ...flags, ...exactly(tests.map(({ file }) => file))], {
    cwd: folder,
    env: {
      ...process.env,
      ...(system ? await inheritOrBuildTestExecutable() : quickRuntime),
      AWS_EC2_METADATA_DISABLED: "true"
    },
    stdout: verbose ? "inherit" : "ignore",
    stderr: "pipe"
  })
  const [output, code] = await Promise.all([child.stderr.text(), child.exited])
  const cases = existsSync(report) ? parseCases(readFileSync(report, "utf8")) : []
  // The report lacks the tests of a `describe` that has thrown. Only Bun's summary counts such errors.
  const isBroken =
    /^ *\d+ errors?$/m.test(Bun.stripANSI(output)) ||
    code !== Number(cases.some(({ failure }) => failure !== undefined))
  if (verbose || isBroken) console.log(output)
  if (isBroken) problems.push(`bun test has failed outside of any test, with exit code ${code}; see its output above`)
  return cases
}

/** `bun run check` compares the code with today's lists, so these must have all names of the release. */
const lostNames = ({ files, folder }: ReleaseTree): ReadonlyArray<string> =>
  [...files]
    .filter((file) => file.startsWith("scripts/publicNames/"))
    .flatMap((file) => {
      const namesIn = (workspace: string): Set<string> =>
        new Set(readFileSync(join(workspace, file), "utf8").split("\n"))
      return Array.from(
        namesIn(folder).difference(namesIn(root)),
        (name) => `has offered "${name}", which ${file} lacks`
      )
    })

interface ChosenTest extends ReleasedTest {
  readonly accepted: ReadonlyArray<string>
  readonly print: string
}

/** Takes those tests out of the file that today's CI or an earlier release runs unchanged. */
const leaveOutRepeats = (tree: ReleaseTree, test: ChosenTest): void => {
  const prints = testPrints(tree, test)
  const inCi = new Set(testPrintsInCi(tree, test))
  const isRepeat = prints.map((print) => inCi.has(print) || passingEarlier.has(print))
  const path = join(tree.folder, test.file)
  writeFileSync(path, withoutTests(readFileSync(path, "utf8"), isRepeat))
  if (test.accepted.length > 0) return
  if (prints.length > 0 && !isRepeat.includes(false)) emptied.add(test.print)
  if (tree.variantsOf(test.file).length === 0) for (const print of prints) passingEarlier.add(print)
}

const check = async (
  release: string,
  commit: string,
  listed: ReadonlyArray<Difference>,
  options: Options
): Promise<void> => {
  using tree = await releaseTree(commit)
  problems.push(...lostNames(tree).map((problem) => `${release} ${problem}`))
  const { filters, system } = options
  const all = publicTests(tree).map((test) => {
    const accepted = listed.filter(({ file }) => file === shortName(test)).map(({ name }) => name)
    const file: ReleasedFile = {
      release,
      name: shortName(test),
      tier: tree.tierOf(test.file),
      hasVariants: tree.variantsOf(test.file).length > 0,
      isListed: accepted.length > 0,
      tierOfCopy: tierOfCopy(tree, test),
      isNamed: filters.length === 0 ? undefined : filters.some((filter) => `./${test.file}`.includes(filter))
    }
    return { ...test, accepted, print: fingerprint(tree.folder, test, tree), outcome: outcomeOf(file, system === true) }
  })
  for (const { file } of listed) {
    if (!all.some((test) => shortName(test) === file))
      problems.push(`${release} ${file}: is listed, but is no released test`)
  }
  if (options.list) {
    for (const test of all) console.log(`${release} ${shortName(test)}: ${outcomes[test.outcome]}`)
    return
  }
  const chosen = all.filter(({ outcome }) => outcome === "run")
  const left = chosen.filter(({ print }) => !results.has(print))
  if (!system && filters.length === 0) for (const test of left) leaveOutRepeats(tree, test)
  const waiting = left.filter((test) => waitingFiles.includes(shortName(test)))
  const usual = left.filter((test) => !waiting.includes(test))
  const cases = [
    ...(await run(tree, usual, options, testTimeoutMs)),
    ...(await run(tree, waiting, options, waitingTimeoutMs))
  ]
  for (const test of chosen) {
    const own = results.get(test.print) ?? cases.filter(({ file }) => file === test.file)
    results.set(test.print, own)
    if (own.length === 0 && test.accepted.length === 0 && emptied.has(test.print)) continue
    problems.push(...problemsOf(own, test.accepted).map((problem) => `${release} ${shortName(test)}: ${problem}`))
  }
  const ran = chosen.flatMap(({ print }) => results.get(print) ?? []).filter(({ isSkipped }) => !isSkipped)
  const failed = ran.filter(({ failure }) => failure !== undefined)
  const files = `${all.length} files: ${summaryOf(all.map(({ outcome }) => outcome))}`
  console.log(`${release}: ${failed.length} of ${ran.length} tests differ; ${files}`)
}

const main = async (): Promise<void> => {
  const { positionals: filters, values } = parseArgs({
    allowPositionals: true,
    options: {
      list: { type: "boolean" },
      release: { type: "string" },
      system: { type: "boolean" },
      verbose: { type: "boolean" }
    }
  })
  const differences = parseDifferences(readFileSync(join(import.meta.dir, "differences.txt"), "utf8"))
  for (const { release } of [values, ...differences]) {
    if (release !== undefined && !commits.has(release)) {
      throw new Error(`there is no release ${release}, only ${[...commits.keys()].join(", ")}`)
    }
  }
  for (const [release, commit] of commits) {
    const listed = differences.filter((difference) => difference.release === release)
    if ((values.release ?? release) === release) await check(release, commit, listed, { ...values, filters })
  }
  if (values.list && problems.length === 0) process.exit(0)
  const files = [...results.values()].flat().map(({ file }) => `./${file}`)
  for (const filter of filters) {
    if (!files.some((file) => file.includes(filter)))
      problems.push(`no released test of this tier has run for ${filter}`)
  }
}

await main().catch((error: unknown) => {
  console.error(`error: ${error instanceof Error ? error.message : error}`)
  process.exit(2)
})
console.log(
  problems.length === 0
    ? "All differences are accepted."
    : `\nThese disagree with scripts/released/differences.txt:\n${problems.join("\n")}`
)
process.exit(problems.length === 0 ? 0 : 1)
