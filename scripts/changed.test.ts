import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { Checkout, git } from "./changed/Checkout.ts"
import { firstProbe, instrument } from "./changed/instrument.ts"
import { readRecord, writeRecord } from "./changed/record.ts"
import { type RunFiles, recordFailures, runChanged, select } from "./changed/runChanged.ts"
import { parseCases, parseReport } from "./report.ts"

test("probes mark the blocks that run, and change no result", () => {
  const source = `// größer
function f(n, g = () => 1) {
  if (n < 0) return "negative"
  else if (n === 0) { return "zero" }
  switch (n) { case 1: return ((x) => ({ x }))(g()).x }
  return "many"
}`
  const { blocks, text } = instrument(source)
  const run = (n: number) => {
    const probes: Array<number> = []
    const result = new Function("__probes", `${text.replaceAll(firstProbe, "0")}; return f(${n})`)(probes)
    const starts = blocks.filter((_, at) => probes[at]).map(({ start }) => Buffer.from(source).toString("utf8", start))
    return [result, ...starts.map((rest) => rest.slice(0, 9))]
  }
  expect(run(-1)).toEqual(["negative", "{\n  if (n", 'return "n'])
  expect(run(1)).toEqual([1, "{\n  if (n", "if (n ===", "switch (n", "return ((", "({ x }))(", "1) {\n  if"])
  expect(text.split("\n").length).toBe(source.split("\n").length)
})

test.each(["n = fail()", "{ n = fail() }"])(
  "a call that throws in the parameter %s marks the function",
  (parameter) => {
    const probes: Array<number> = []
    const text = instrument(`const f = (${parameter}) => n`).text.replaceAll(firstProbe, "0")
    const f = new Function("__probes", "fail", `${text}; return f`)(probes, () => BigInt(0.5))
    expect(() => f(parameter.startsWith("{") ? {} : undefined)).toThrow(RangeError)
    expect(probes).toEqual([1])
  }
)

test("a function or class keeps its name as a default value", () => {
  const { text } = instrument("const f = (g = () => 1, C = class {}) => g.name + C.name")
  expect(new Function("__probes", `${text.replaceAll(firstProbe, "0")}; return f()`)([])).toBe("gC")
})

test("identical methods of one statement have different keys", () => {
  const [a, b] = instrument("const both = { a: { run() {} }, b: { run() {} } }").blocks
  expect(a.owner).not.toBe(b.owner)
})

test("outside of a git checkout, failures are not recorded", () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-changed-"))
  try {
    recordFailures(folder, [{ passed: 0, failed: 1, failures: ["a.test.ts: it: wrong"] }])
    expect(readRecord(folder).size).toBe(0)
  } finally {
    rmSync(folder, { recursive: true })
  }
})

describe("after a recorded run of a small repository", () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "reefkv-changed-")))
  const testOf = (body: string, imports = "") =>
    `import { expect, test } from "bun:test"\n${imports}\ntest("it", async () => { ${body} })\n`
  const math = "packages/p/src/math.ts"
  const files: Record<string, string> = {
    ".gitignore": "node_modules\n",
    "bun.lock": "",
    "scripts/runTests.ts": 'import "./report.ts"',
    "scripts/report.ts": "",
    "docs/bun.md": "read",
    "docs/read.md": "read",
    "docs/unread.md": "unread",
    [math]: `const step = 1
const base = 5
export const limit = base
const square = (n: number) => n * n
export const table = [square(2)]
export const up = (n: number) => n + step
export const down = (n: number) => n - 1
export const unused = () => 0
`,
    "packages/p/src/thread.ts": 'import { seven } from "./seven.ts"\npostMessage(seven())\n',
    "packages/p/src/seven.ts": "export const seven = () => 7",
    "packages/p/src/computed.ts": "export const one = 1",
    "packages/p/src/index.ts": 'export * from "./listed.ts"',
    "packages/p/src/listed.ts": "export const a = () => 1",
    "packages/p/test/named.test.ts": testOf("expect(a).toBeFunction()", 'import { a } from "../src/index.ts"'),
    "packages/p/test/indirect.test.ts": testOf(
      `expect(Object.keys(all)).toEqual(["a"])
      await import(["..", "src", "computed.ts"].join("/"))
      await Bun.file("docs/bun.md").text()`,
      'import * as all from "../src/index.ts"'
    ),
    "packages/p/test/support.ts": "export const two = 2\n",
    "packages/p/test/up.test.ts": testOf("expect(up(1)).toBe(2)", 'import { up } from "../src/math.ts"'),
    "packages/p/test/down.test.ts": testOf(
      "expect(down(two)).toBe(1)",
      'import { down } from "../src/math.ts"\nimport { two } from "./support.ts"'
    ),
    "packages/p/test/data.test.ts": testOf("expect(table).toEqual([4])", 'import { table } from "../src/math.ts"'),
    "packages/q/test/data.bin": "1",
    "packages/q/test/docs.test.ts": testOf(
      'expect(readFileSync("docs/read.md", "utf8")).toBe("read")',
      'import { readFileSync } from "node:fs"'
    ),
    "packages/r/test/child.test.ts": testOf('expect(Bun.spawnSync(["git", "--version"]).success).toBe(true)'),
    "packages/r/test/thread.test.ts":
      testOf(`const worker = new Worker(new URL("../../p/src/thread.ts", import.meta.url))
      expect(await new Promise((resolve) => { worker.onmessage = ({ data }) => resolve(data) })).toBe(7)`),
    "packages/r/test/failing.test.ts": testOf("expect(1).toBe(2)"),
    "packages/r/test/unloadable.test.ts": 'throw new Error("while loading")'
  }
  const tests = Object.keys(files).filter((file) => file.endsWith(".test.ts"))
  const write = (file: string, text: string | undefined) => {
    mkdirSync(dirname(join(root, file)), { recursive: true })
    if (text === undefined) rmSync(join(root, file))
    else writeFileSync(join(root, file), text)
  }
  const selected = (at = root, all = tests) =>
    [...select(new Checkout(at), readRecord(at), all).keys()].map((file) => /(\w+)\.test/.exec(file)![1]).sort()
  const always = ["failing", "unloadable"]

  const run: RunFiles = async (some, flags, { env, onCase }) => {
    const report = join(root, "node_modules/report.xml")
    const args = [...flags, "--reporter=junit", `--reporter-outfile=${report}`, ...some.map((file) => `./${file}`)]
    Bun.spawnSync([process.execPath, "test", ...args], { cwd: root, env: { ...process.env, ...env } })
    const xml = readFileSync(report, "utf8")
    for (const one of parseCases(xml)) onCase?.(one)
    return [parseReport(xml)]
  }

  beforeAll(async () => {
    git(root, "init", "-q")
    for (const [file, text] of Object.entries(files)) write(file, text)
    git(root, "add", ".")
    git(
      root,
      "-c",
      "user.name=test",
      "-c",
      "user.email=test@example.com",
      "commit",
      "-q",
      "--no-gpg-sign",
      "-m",
      "first"
    )
    await runChanged(root, tests, (some, ...rest) => {
      expect(some).toEqual(tests)
      return run(some, ...rest)
    })
  })
  afterAll(() => rmSync(root, { recursive: true }))

  test("without a change, only the files that did not pass run", () => expect(selected()).toEqual(always))

  const edit = (from: string, to: string) => files[math]!.replace(from, to)
  const importers = ["data", "down", "up"]
  const all = [...importers, "docs", "indirect", "named", "thread"]
  test.each<[string, string, string | undefined, Array<string>]>([
    ["a changed function selects its callers", math, edit("n - 1", "n - 2"), ["down"]],
    ["a function that no test calls selects none", math, edit("() => 0", "() => 1"), []],
    ["comments and types select none", math, `// new\n${edit("down = (n: number)", "down = (n: 2)")}`, []],
    ["a private constant selects the tests that run code of the file", math, edit("step = 1", "step = 2"), importers],
    ["a constant behind an exported one selects the importers", math, edit("base = 5", "base = 6"), importers],
    ["a function that runs on import selects the importers", math, edit("n * n", "n ** n"), importers],
    ["a new top-level statement selects the importers", math, `${files[math]}up(1)`, importers],
    ["a syntax error selects the importers", math, "export const (", importers],
    ["a deleted or renamed source selects the importers", math, undefined, importers],
    ["test support selects its importers", "packages/p/test/support.ts", "export const two = 3", ["down"]],
    ["a changed test selects itself", "packages/p/test/up.test.ts", "", ["up"]],
    ["a page selects its readers", "docs/read.md", "new", ["docs"]],
    ["a page that no test reads selects none", "docs/unread.md", "new", []],
    ["a fixture selects its package", "packages/q/test/data.bin", "2", ["docs"]],
    ["an untracked fixture selects its package", "packages/q/test/new.bin", "2", ["docs"]],
    ["the code of a thread selects the test that starts it", "packages/p/src/thread.ts", "postMessage(8)", ["thread"]],
    [
      "an import of a thread selects that test too",
      "packages/p/src/seven.ts",
      "export const seven = () => 8",
      ["thread"]
    ],
    ["a page selects a test that reads it with Bun.file", "docs/bun.md", "new", ["indirect"]],
    [
      "a module selects a test that computes its path",
      "packages/p/src/computed.ts",
      "export const one = 2",
      ["indirect"]
    ],
    [
      "a new export selects only a test that can list it",
      "packages/p/src/listed.ts",
      "export const a = () => 1\nexport const b = () => 2",
      ["indirect"]
    ],
    ["a script of the runner selects all", "scripts/report.ts", "// new", all],
    ["the lockfile selects all", "bun.lock", "new", all]
  ])("%s, besides the test with a child process", (_, file, text, expected) => {
    write(file, text)
    const found = selected()
    write(file, files[file])
    expect(found).toEqual([...expected, ...always, "child"].sort())
  })

  test.each(["REEFKV_NEW", "TEST_NEW", "NEW_RUNS"])("the variable %s selects all", (name) => {
    process.env[name] = "1"
    try {
      expect(selected()).toHaveLength(tests.length)
    } finally {
      delete process.env[name]
    }
  })

  test("after an error outside of any test, no file of that run counts as passed", async () => {
    const [before, some] = [readRecord(root), ["packages/p/test/up.test.ts"]]
    writeRecord(root, new Map())
    await runChanged(root, some, async (chosen, flags, options) => {
      expect(options.findsStrayErrors).toBe(true)
      return [...(await run(chosen, flags, options)), { passed: 0, failed: 1, failures: ["outside of any test"] }]
    })
    const found = selected(root, some)
    writeRecord(root, before)
    expect(found).toEqual(["up"])
  })

  test("a new test file runs", () => expect(selected(root, ["packages/p/test/new.test.ts"])).toEqual(["new"]))

  test("another work tree uses the record, and keeps its own failures", () => {
    const other = join(root, "node_modules/other")
    git(root, "worktree", "add", "-q", "--detach", other)
    expect(selected(other)).toEqual(always)
    recordFailures(other, [{ passed: 0, failed: 1, failures: ["packages/p/test/up.test.ts: it: flaky"] }])
    expect(selected(other)).toEqual([...always, "up"])
    expect(selected()).toEqual(always)
  })
})

describe("top-level code affects every importer", () => {
  const differs = (source: string, from: string, to: string) =>
    instrument(source).onLoad !== instrument(source.replace(from, to)).onLoad
  test.each<[string, string, string, boolean]>([
    ["const a = 1; export const f = () => a", "1", "2", false],
    ["const a = 1; const b = [a]; export const c = b", "1", "2", true],
    ["const a = register(1)", "1", "2", true],
    ['import { a } from "./a"; export const f = () => a', "./a", "./b", false],
    ['import { a } from "./a"; export const b = a', "./a", "./b", true],
    ['import "./a"', "./a", "./b", true],
    ['export * from "./a"', "./a", "./b", true],
    ["export class A { x = 1; constructor() {} }", "1", "2", false],
    ["export class A { x = 1 }", "1", "2", true],
    ["export class A { static x = 1; constructor() {} }", "1", "2", true]
  ])("%s, with %s changed to %s: %p", (source, from, to, expected) => expect(differs(source, from, to)).toBe(expected))
})
