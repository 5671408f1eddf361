/**
 * Runs the examples of the previous release's manual on today's code. They run in a copy of the working tree, which gets the pages
 * and their tests from that release, so today's pages may be rewritten freely. A suite whose examples are all unchanged is left to
 * today's tests, unless TEST_ALL_EXAMPLES is set.
 */
import { afterAll, describe, expect, test } from "bun:test"
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { scaled } from "../../../../packages/node/src/testing/deadlines.ts"
import { isBreak } from "../../../../scripts/changelog.ts"
import { hasNoStrayError, parseCases } from "../../../../scripts/report.ts"
import { exactly } from "../../../../scripts/runTests.ts"
import { root } from "../../../../scripts/tiers.ts"
import { run } from "../../installable.ts"
import { changesWith, hasCommit, previousRelease, releasedText } from "../../releases/checkout.ts"
import { broken } from "./broken.ts"
import { movedExamples, type Suite, suites, withoutSuite } from "./suites.ts"

const suiteTimeoutMs = 1_800_000
/** For the tests that set no timeout of their own. */
const testTimeoutMs = scaled(60_000)
const { commit, version } = previousRelease
const hasHistory = hasCommit(commit)

const listFiles = (...args: ReadonlyArray<string>) =>
  run(["git", ...args, "-z"], root)
    .split("\0")
    .slice(0, -1)
const released = hasHistory ? listFiles("ls-tree", "-r", "--name-only", commit) : []

const releasedFiles = (patterns: ReadonlyArray<string>): ReadonlyArray<string> =>
  patterns.flatMap((pattern) => {
    const glob = new Bun.Glob(pattern)
    return released.filter((path) => glob.match(path))
  })

const examplesIn = (text: string, languages?: RegExp): ReadonlyArray<string> =>
  languages === undefined
    ? [text]
    : [...text.matchAll(/^```(\w+)\n.*?^```$/gms)].filter(([, name]) => languages.test(name)).map(([block]) => block)

const placesOf = (path: string): ReadonlyArray<string> => (movedExamples[path] ?? [path]).map((one) => join(root, one))

/** Whether each example is still in its file or where it has moved, and each test file still exists. */
const runsToday = ({ blocks, examples, tests }: Suite): boolean =>
  releasedFiles([...examples, tests]).every((path) => placesOf(path).every(existsSync)) &&
  releasedFiles(examples).every((path) => {
    const today = placesOf(path).flatMap((place) => examplesIn(readFileSync(place, "utf8"), blocks))
    return examplesIn(releasedText(path), blocks).every((example) => today.includes(example))
  })

let copy: string | undefined
afterAll(() => copy && rmSync(copy, { recursive: true }), suiteTimeoutMs)

const makeCopy = async (): Promise<string> => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-examples-"))
  const files = listFiles("ls-files", "--cached", "--others", "--exclude-standard")
    // Other tests make and delete files meanwhile, in folders with this prefix.
    .filter((path) => !path.includes("/example-") && existsSync(join(root, path)))
  for (const path of files) cpSync(join(root, path), join(folder, path))
  run([process.execPath, "install", "--frozen-lockfile", "--ignore-scripts"], folder)
  for (const path of releasedFiles(suites.flatMap(({ examples, tests }) => [...examples, tests]))) {
    await Bun.write(join(folder, path), releasedText(path))
  }
  return folder
}

/** Returns the names of the tests that were skipped or have failed, and all output. */
const runSuite = async ({ only = "", tests }: Suite) => {
  copy ??= await makeCopy()
  const files = releasedFiles([tests]).filter((path) => path.endsWith(".test.ts"))
  const report = join(copy, `${crypto.randomUUID()}.xml`)
  const flags = [`--timeout=${testTimeoutMs}`, `-t=${only || "."}`, "--reporter=junit", `--reporter-outfile=${report}`]
  const child = Bun.spawn([process.execPath, "test", ...flags, ...exactly(files)], {
    cwd: copy,
    stdout: "ignore",
    stderr: "pipe"
  })
  const [output] = await Promise.all([child.stderr.text(), child.exited])
  expect(hasNoStrayError(output), output).toBe(true)
  const cases = parseCases(readFileSync(report, "utf8"))
  expect(new Set(cases.map(({ file }) => file)), output).toEqual(new Set(files))
  const failures = cases.filter(({ failure }) => failure !== undefined)
  const skipped = cases.filter(({ isSkipped }) => isSkipped).map(({ file, name }) => `${basename(file)}: ${name}`)
  return { skipped, failed: failures.map(({ file, name }) => `${basename(file)}: ${name}`), output }
}

describe.skipIf(!hasHistory)(`the manual of ${version}`, () => {
  test("suites.ts has each page with code, each program, and no file that the release lacks", () => {
    const listed = [
      ...suites.flatMap(({ examples, tests }) => [...examples, tests]),
      ...withoutSuite,
      ...Object.keys(movedExamples)
    ]
    expect(listed.filter((pattern) => releasedFiles([pattern]).length === 0)).toEqual([])
    const pages = releasedFiles(["docs/{guide,reference}/*.md"]).filter((path) => /^```\w/m.test(releasedText(path)))
    const all = new Set([...pages, ...releasedFiles(["examples/**/*.ts"]).filter((path) => !path.includes("/test/"))])
    expect([...all.difference(new Set(releasedFiles(listed)))]).toEqual([])
  })

  test("each entry of broken.ts names a suite, and one breaking line of the changelog", () => {
    expect(broken.filter(({ suite }) => !suites.some(({ name }) => name === suite))).toEqual([])
    expect(broken.filter(({ change }) => changesWith(change).filter(isBreak).length !== 1)).toEqual([])
  })

  for (const suite of suites) {
    const listed = broken.filter((entry) => entry.suite === suite.name).map((entry) => entry.test)
    if (listed.length === 0 && !process.env["TEST_ALL_EXAMPLES"] && runsToday(suite)) continue
    test(
      `${suite.name}: only the examples in broken.ts fail`,
      async () => {
        const { failed, output, skipped } = await runSuite(suite)
        // A machine without namespaces skips some examples, and adds the reason to their names.
        const expected = listed.filter((name) => !skipped.some((one) => one.startsWith(`${name} (skipped`)))
        expect(failed.toSorted(), output).toEqual(expected.toSorted())
      },
      suiteTimeoutMs
    )
  }
})
