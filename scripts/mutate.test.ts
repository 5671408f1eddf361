import { afterAll, describe, expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { Checkout, git } from "./changed/Checkout.ts"
import { blockFact, callFact, fileFact } from "./changed/facts.ts"
import { candidatesOf, withinBudget } from "./mutate/candidates.ts"
import { draw, linesSince } from "./mutate/draw.ts"
import { Judge } from "./mutate/Judge.ts"
import { applyMutant, mutantsOf } from "./mutate/mutants.ts"
import { runPlanted } from "./mutate/runPlanted.ts"

const source = `export const top = 1 < 2 // größer
export const f = (a: number, seen: Array<number>) => {
  console.log(a > 1)
  if (a < 0 || a === 5 || a === 6) return 0
  seen.push(a)
  return Math.min(a + 1, 9)
}
`

test("each kind of bug is planted, but none in diagnostics or outside of functions", () => {
  const lines = mutantsOf("f.ts", source).map((one) => [one.id, applyMutant(source, one).split("\n")[one.line - 1]])
  expect(lines).toEqual([
    ["f.ts:4:7:if", "  if (false) return 0"],
    ["f.ts:4:7:condition", "  if (a < 0 || a === 5) return 0"],
    ["f.ts:4:7:condition2", "  if (a < 0 || a === 6) return 0"],
    ["f.ts:4:7:bound", "  if (a <= 0 || a === 5 || a === 6) return 0"],
    ["f.ts:5:3:statement", "  void 0"],
    ["f.ts:6:10:limit", "  return (a + 1)"],
    ["f.ts:6:19:off-by-one", "  return Math.min(a, 9)"]
  ])
})

test("a seed repeats its bugs, which are only in the given lines", () => {
  const lines = new Map(["a", "b", "c", "d"].map((file) => [file, [1, 4, 6]]))
  const drawn = (count: number, seed: number) => draw(() => source, lines, count, seed)
  expect(drawn(3, 1)).toEqual(drawn(5, 1).slice(0, 3))
  expect(drawn(5, 1)).not.toEqual(drawn(5, 2))
  expect(
    drawn(99, 1)
      .map(({ line }) => line)
      .sort()
  ).toEqual([4, 4, 4, 4, 6, 6, 6, 6])
})

const candidate = (file: string, cpuMs = 1_000, isNear = true) => ({ file, cpuMs, isNear })

test("the budget limits only the tests of other packages", () => {
  const all = [candidate("a", 6, false), candidate("b", 6, false), candidate("c", 99)]
  expect(withinBudget(all, 5).map(({ file }) => file)).toEqual(["a", "c"])
})

test("a test that fails without the bug is not counted, and the files after it still run", async () => {
  const judge = new Judge(async (plant, tests) => {
    const failed = tests.find(({ file }) => file === "broken" || (file === "last" && plant?.contents === "found"))
    return { failure: failed && { file: failed.file, how: "" }, cpuMs: 1 }
  })
  const tests = [candidate("broken"), candidate("slow", 50_000), candidate("last")]
  expect(await judge.firstFailure({ path: "", contents: "found" }, tests)).toEqual({ file: "last", how: "" })
  expect(await judge.firstFailure({ path: "", contents: "missed" }, tests)).toBeUndefined()
  expect([...judge.broken]).toEqual(["broken"])
})

test("a failure after another file counts only if the file also fails alone", async () => {
  const judge = new Judge(async (plant, tests) => {
    const failed = tests.find(({ file }, at) => file === plant?.contents || (file === "second" && at > 0))
    return { failure: failed && { file: failed.file, how: "" }, cpuMs: 1 }
  })
  const tests = ["first", "second", "third"].map((file) => candidate(file))
  const catcherOf = async (contents: string) => (await judge.firstFailure({ path: "", contents }, tests))?.file
  expect(await catcherOf("first")).toBe("first")
  // One run with the bug and one without: the first file needs no confirmation.
  expect(judge.cpuMs).toBe(2)
  expect(await catcherOf("second")).toBe("second")
  expect(await catcherOf("third")).toBe("third")
  expect(await catcherOf("none")).toBeUndefined()
})

test("--help prints the usage", () => {
  const { exitCode, stdout } = Bun.spawnSync([process.execPath, join(import.meta.dir, "mutate/main.ts"), "--help"])
  expect(stdout.toString()).toStartWith("Usage: bun run mutate")
  expect(exitCode).toBe(0)
})

describe("in a small repository", () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "reefkv-mutate-")))
  afterAll(() => rmSync(root, { recursive: true }))
  const write = (file: string, text: string) => {
    mkdirSync(dirname(join(root, file)), { recursive: true })
    writeFileSync(join(root, file), text)
  }
  const [file, weak, strong] = ["packages/p/src/f.ts", "packages/p/test/weak.test.ts", "packages/p/test/f.test.ts"]
  const head = 'import { expect, test } from "bun:test"\nimport { f } from "../src/f.ts"\n'
  write(".gitignore", "node_modules")
  write(file, source.replace("9", "8"))
  write(weak, `${head}test("one", () => expect(f(1, [])).toBe(2))`)
  write(strong, `${head}test("at most 9", () => expect(f(20, [])).toBe(9))`)
  git(root, "init", "-q")
  git(root, "add", ".")
  const commit = (message: string) =>
    git(root, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--no-gpg-sign", "-qam", message)
  commit("first")
  git(root, "checkout", "-qb", "ahead")
  write(file, source.replace("push", "unshift"))
  commit("second")
  git(root, "checkout", "-q", "-")
  write(file, source)
  write("packages/p/src/new.ts", "1\n2")
  const mutant = mutantsOf(file, source).find(({ id }) => id.endsWith("limit"))!

  test.each(["HEAD", "ahead"])("the lines since %s are our own, also uncommitted and untracked ones", (since) => {
    const lines = linesSince(new Checkout(root), since)
    expect(Object.fromEntries(lines)).toEqual({ [file]: [6], "packages/p/src/new.ts": [1, 2] })
  })

  test("the candidates executed the block, or may do so now", () => {
    const checkout = new Checkout(root)
    const executed = blockFact(file, checkout.instrumented(file)!.blocks.at(-1)!)
    const entry = (test: string, ...facts: Array<string>) =>
      [test, { hasPassed: true, cpuMs: 1, facts: [fileFact(checkout, test), ...facts] }] as const
    const found = (entries: Array<ReturnType<typeof entry>>, outdated: Array<string>) =>
      candidatesOf(checkout, new Map(entries), [weak, strong], outdated, mutant).map((one) => one.file)
    expect(found([entry(weak, executed), entry(strong, executed)], [])).toEqual([strong, weak])
    expect(found([entry(weak, executed), entry(strong)], [])).toEqual([weak])
    expect(found([entry(weak), entry(strong)], [])).toEqual([])
    expect(found([entry(weak, executed)], [strong])).toEqual([weak, strong])
    expect(found([entry(weak, callFact(checkout, file)), entry(strong)], [weak, strong])).toEqual([weak])
  })

  test("a run names the test that catches the bug, and leaves the source as it is", async () => {
    const plant = { path: join(root, file), contents: applyMutant(source, mutant) }
    const tests = [candidate(weak), candidate(strong)]
    expect((await runPlanted(root, plant, tests)).failure).toEqual({ file: strong, how: "at most 9" })
    expect((await runPlanted(root, null, tests)).failure).toBeUndefined()
    expect(readFileSync(join(root, file), "utf8")).toBe(source)
  })

  test("an endless loop is caught", async () => {
    const plant = { path: join(root, file), contents: "export const f = () => { for (;;); }" }
    const { failure } = await runPlanted(root, plant, [candidate(weak)], 1)
    expect(failure).toEqual({ file: weak, how: expect.stringMatching(/^a hang or crash/) })
  })
})
