import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { parseDifferences, problemsOf } from "./released/differences.ts"
import { movesSince } from "./released/moves.ts"
import { withCurrentPhrases } from "./released/phrases.ts"
import { outcomeOf, summaryOf } from "./released/plan.ts"
import { releaseTree } from "./released/ReleaseTree.ts"
import { relinked } from "./released/relink.ts"
import { fingerprint, publicTests, tierOfCopy } from "./released/select.ts"
import { testHashes, withoutTests } from "./released/singleTests.ts"

const result = (name: string, failure?: string) => ({ file: "a.test.ts", name, failure, isSkipped: false })
const file = "packages/reefkv/test/a.test.ts"

test("exactly the listed tests must fail", () => {
  const cases = [result("put (a)", "refused"), result("put (b)")]
  expect(problemsOf(cases, ["put (a)"])).toEqual([])
  expect(problemsOf(cases, [])).toEqual(["put (a)\n    fails: refused"])
  expect(problemsOf(cases, ["put *"])).toEqual(["put (b)\n    is listed, but passes"])
  expect(problemsOf(cases, ["put (a)", "get"])).toEqual(["get\n    is listed, but there is no such test"])
})

test("no entry accepts that tests have not run", () => {
  expect(problemsOf([], ["*"])).toEqual(["the file has run no test"])
  expect(problemsOf([result("(unnamed)", "thrown")], ["*"])).toContain("(unnamed)\n    fails: thrown")
})

test("a difference needs a reason", () => {
  expect(parseDifferences("# Why.\n0.4 0.5 a.test.ts: b: c\n")).toEqual(
    ["0.4", "0.5"].map((release) => ({ release, file: "a.test.ts", name: "b: c" }))
  )
  expect(() => parseDifferences("# Why.\n\n0.4 a.test.ts: b")).toThrow("no reason")
  expect(() => parseDifferences("# Why.\na.test.ts")).toThrow("RELEASE FILE: TEST")
})

test("an internal import follows its name, and a public one does not", async () => {
  expect(await relinked(file, 'import { type A, makeDatabase as make } from "../src/old.ts"')).toMatch(
    /^import { makeDatabase as make } from ".*\/Database.ts";$/
  )
  expect(await relinked(file, 'import "../../network-client/src/old/ReadBarriers.ts"')).toContain(
    "/tikv/ReadBarriers.ts"
  )
  expect(await relinked(file, 'import("../src/old/DenoStore.ts")')).toContain("/kvConnect/DenoStore.ts")
  expect(await relinked(file, 'import("../src/queues/cron.ts")')).toContain("/packages/database/src/queues/cron.ts")
  for (const entry of ["index", "engine"]) {
    const ofEntry = `import { makeDatabase } from "../src/${entry}.ts"`
    expect(await relinked(file, ofEntry)).toBe(ofEntry)
  }
})

test.each(["lost()", "new lost()", "lost + 1", "lost.ms = 1"])("a deleted name fails only at %s", async (use) => {
  const load = new Function(await relinked(file, `import { lost } from "../src/old.ts"\nreturn () => ${use}`))
  expect(load()).toThrow("the internal name lost")
})

test("a clone without the commit is told how to get it", async () => {
  expect(await releaseTree("0".repeat(40)).catch(String)).toContain("git fetch --unshallow")
})

test.each(["put", "(a)"])("the entry %s does not accept a test with a longer name", (listed) => {
  expect(problemsOf([result("put (a)", "refused")], [listed])).toContain("put (a)\n    fails: refused")
})

test("a test counts as changed if a file that it imports was rewritten, but not if an internal name has moved or changed", () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-released-"))
  const printWith = (text: string): string => {
    writeFileSync(join(folder, "rows.ts"), text)
    return fingerprint(folder, { file, sources: [file, "rows.ts"] })
  }
  try {
    expect(printWith("1")).toBe(printWith("1"))
    expect(printWith("1")).not.toBe(printWith("2"))
    expect(printWith("// See a.system.test.ts.")).toBe(printWith("// See a.test.ts."))
    const entry = 'import { open } from "../src/index.ts"\n'
    const released = printWith(`import { a } from "../src/a.ts"\n${entry}`)
    expect(printWith(`${entry}import { a } from "../src/rows/a.ts"\n`)).toBe(released)
    expect(printWith(`import { a } from "../../database/src/a.ts"\n${entry}`)).toBe(released)
    expect(printWith(`${entry}import { b as a } from "../src/a.ts"\n`)).not.toBe(released)
    const using = (name: string): string => printWith(`import { ${name} } from "../src/a.ts"\nuse(${name})\n`)
    expect(using("rowsPerYield")).toBe(using("rowsPerTurn"))
    expect(using("slotsMax")).not.toBe(using("rowsPerTurn"))
    expect(printWith(entry.replace("index", "open"))).not.toBe(printWith(entry))
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test.each([
  ["must be a whole number from 1 to 100, this is 101", "must be an integer between 1 and 100, got 101"],
  ["offset must be a whole number from 0 on, this is -1", "offset must be a non-negative integer, got -1"],
  ["ttl must be a time from 1ms to 365000d", "ttl must be a duration between 1ms and 365000d"],
  ["it was held until the waiting time of 50 ms was over", "timed out after 50 ms waiting for the lock"],
  [`toThrow('this is "a"')`, `toThrow('got "a"')`],
  ["expires must be a time such as 2024", "expires must be a time such as 2024"],
  ["must be a timestamp, so this is refused", "must be a timestamp, so this is refused"]
])("the released phrase %p becomes %p, and stays so in a second pass", (released, current) => {
  expect(withCurrentPhrases(released)).toBe(current)
  expect(withCurrentPhrases(current)).toBe(current)
})

test("a test that differs only by replaced phrases counts as unchanged", () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-released-"))
  const printWith = (message: string): string => {
    writeFileSync(join(folder, "a.test.ts"), `expect(call).toThrow("${message}")`)
    return fingerprint(folder, { file, sources: ["a.test.ts"] })
  }
  try {
    const released = printWith("must be a whole number from 1 to 100, this is 101")
    expect(printWith("must be an integer between 1 and 100, got 101")).toBe(released)
    expect(printWith("must be an integer between 1 and 100, got 102")).not.toBe(released)
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test("a moved test counts as unchanged while its paths lead to the same files, and has the tier of its new name", async () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-released-"))
  const [release, workspace] = [join(folder, "release"), join(folder, "today")]
  const put = (path: string, text: string): void => {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  const git = (...args: Array<string>) => Bun.$`git ${args}`.cwd(workspace).text()
  const body = Array.from({ length: 30 }, (_, i) => `expect(rows[${i}]).toBe(${i})\n`).join("")
  const released = { file, sources: [file] }
  const tierAfterMove = async (tree: string, path: string, support: string, end = "") => {
    put(join(workspace, path), `import { rows } from "${support}"\n${body}${end}`)
    await git("add", "--all")
    const today = await movesSince(tree, workspace)
    expect(today(file)).toBe(path)
    const result = tierOfCopy({ folder: release, today }, released, workspace)
    rmSync(join(workspace, path))
    return result
  }
  try {
    for (const base of [release, workspace]) {
      put(join(base, file), `import { rows } from "./rows.ts"\n${body}`)
      put(join(base, "packages/reefkv/test/rows.ts"), "1")
      put(join(base, "packages/database/test/rows.ts"), "2")
    }
    await git("init")
    await git("add", "--all")
    const tree = (await git("write-tree")).trim()
    rmSync(join(workspace, file))
    const moved = "packages/database/test/locks/b.test.ts"
    expect(await tierAfterMove(tree, moved, "../../../reefkv/test/rows.ts")).toBe("quick")
    expect(await tierAfterMove(tree, moved, "../../../reefkv/test/rows.ts", "rows.pop()\n")).toBeUndefined()
    expect(await tierAfterMove(tree, moved, "../rows.ts")).toBeUndefined()
    expect(await tierAfterMove(tree, "packages/reefkv/test/judge/long.hunt.test.ts", "../rows.ts")).toBe("hunt")
    expect(await tierAfterMove(tree, "packages/reefkv/test/judge/short.system.test.ts", "../rows.ts")).toBe("system")
    const example = "examples/test/a.system.test.ts"
    expect(await tierAfterMove(tree, example, "../../packages/reefkv/test/rows.ts")).toBe("system")
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test("0.7 has its own tests in three packages, with its own tiers, beside today's source", async () => {
  using tree = await releaseTree("ba76eb20")
  const tiers = Object.fromEntries(publicTests(tree).map(({ file }) => [file, tree.tierOf(file)]))
  const copyFrom = "packages/database/test/collections/bulk/copyFrom.test.ts"
  expect(tiers).toMatchObject({
    [copyFrom]: "quick",
    "packages/ctl/test/transfer/csv.test.ts": "quick",
    "packages/reefkv/test/judge/short.test.ts": "system",
    "packages/reefkv/test/contention.system.test.ts": "hunt"
  })
  // It builds the package.
  expect(Object.keys(tiers)).not.toContain("packages/reefkv/test/guide/guides.test.ts")
  const { scripts } = await Bun.file(join(tree.folder, "package.json")).json()
  expect(scripts.test).toBe("bun scripts/test.ts")
  expect(Object.values(scripts).filter((script) => script.includes("install"))).toEqual([])
  expect(tree.variantsOf(copyFrom)).toEqual(["refuses more rows than it can hold, and gets none"])
  for (const path of ["packages/database/src", "packages/ctl/src", "packages/ctl/test/support"]) {
    expect(realpathSync(join(tree.folder, path))).toBe(realpathSync(join(import.meta.dir, "..", path)))
  }
})

test.each([
  [{ tier: "quick" }, "run", "forQuick"],
  [{ tier: "quick", tierOfCopy: "system" }, "copyInCi", "forQuick"],
  [{ tier: "quick", tierOfCopy: "hunt" }, "run", "forQuick"],
  [{ tier: "quick", tierOfCopy: "quick", isListed: true }, "run", "forQuick"],
  [{ tier: "quick", tierOfCopy: "quick", isNamed: true }, "run", "forQuick"],
  [{ tier: "quick", isNamed: false }, "notNamed", "notNamed"],
  [{ tier: "quick", hasVariants: true }, "run", "run"],
  [{ tier: "system" }, "forSystem", "run"],
  [{ tier: "hunt" }, "forSystem", "run"],
  [{ tier: "hunt", tierOfCopy: "system" }, "forSystem", "copyInCi"],
  [{ tier: "hunt", tierOfCopy: "hunt" }, "forSystem", "copyInHunt"],
  [{ tier: "hunt", name: "judge/long.test.ts" }, "onlyIfNamed", "onlyIfNamed"],
  [{ tier: "hunt", name: "judge/long.test.ts", isNamed: true }, "forSystem", "run"],
  [{ tier: "hunt", release: "0.6" }, "onlyIfNamed", "onlyIfNamed"],
  [{ tier: "hunt", release: "0.6", isNamed: true }, "forSystem", "run"]
])("the file %j has the outcome %s, and with --system %s", (file, ...expected) => {
  expect([false, true].map((isSystem) => outcomeOf({ release: "0.7", name: "a.test.ts", ...file }, isSystem))).toEqual(
    expected
  )
})

test("the summary counts every file", () => {
  expect(summaryOf(["forSystem", "run", "forSystem"])).toBe("1 run here, 2 left to --system")
})

const twoTests = `import { open } from "reefkv"
const size = 1
const fill = () => open(...[size])
beforeEach(() => reset("é"))
const time = useTime(10)
test("first", () => fill())
for (const kind of ["a"]) notOnTikv("why")("second", () => check(kind))
`

test.each([
  ["const size", "/** A comment. */ const unused = 0; const size", [true, true]],
  ["{ open }", "{ connect, open }", [true, true]],
  ["for (", 'test("new", () => {}); for (', [true, true]],
  ["size = 1", "size = 2", [false, true]],
  ['"reefkv"', '"other"', [false, true]],
  ['test("first"', 'test.skip("first"', [false, true]],
  ['["a"]', "[]", [true, false]],
  ["check(kind)", "check()", [true, false]],
  ["const size", "const world = setUp(); const size", [false, false]],
  ["reset(", "clear(", [false, false]],
  ["useTime(10)", "useTime(20)", [false, false]]
])("a single test is unchanged only if all that it uses is: %s becomes %s", (before, after, unchanged) => {
  const today = testHashes(twoTests.replace(before, after), String)
  expect(testHashes(twoTests, String).map((hash) => today.includes(hash))).toEqual(unchanged)
})

test("only the chosen tests of a file are left out", () => {
  expect(withoutTests(twoTests, [false, true])).toBe(twoTests.replace("notOnTikv", "false && notOnTikv"))
})
