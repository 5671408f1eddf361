/** Each test that scenarioNames.json lists for the page of scenarios is still there, under that name, in that file. */
import { expect, test } from "bun:test"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"

const root = join(import.meta.dir, "..")

interface Reference {
  readonly file: string
  readonly name: string
}

const referencesOf = (namesByFile: Record<string, ReadonlyArray<string>>): Array<Reference> =>
  Object.entries(namesByFile).flatMap(([file, names]) => names.map((name) => ({ file, name })))

const filesIn = (row: string): Array<string> => row.match(/(?<=`)[\w-]+(\/[\w-]+)+(?=`)/g) ?? []

const pathOf = (file: string): string | undefined => {
  const [owner = "", ...rest] = file.split("/")
  const home = owner === "sim" ? "tests/sim" : `packages/${owner}`
  const candidates = [`${home}/test`, `apps/${owner}/test`].flatMap((at) =>
    ["", ".system", ".hunt"].map((tier) => `${at}/${rest.join("/")}${tier}.test.ts`)
  )
  // A suite that several tests run is no test file itself.
  const suites = ["src", "test"].map((at) => `${home}/${at}/${rest.join("/")}.ts`)
  return [...candidates, ...suites].find((path) => existsSync(join(root, path)))
}

/**
 * All string literals, and the names of records in records, which is how the simulator lists its scenarios. Comments are
 * removed first, so that a name in a comment does not count.
 */
const stringsOf = (source: string): Array<string> => {
  const code = source.replace(/^\s*\/\*[\s\S]*?\*\//gm, "").replace(/^\s*\/\/.*$/gm, "")
  return [
    ...code.matchAll(/"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\[\s\S])*`|'(?:[^'\\\n]|\\.)*'|^ {2}\w+(?=: (?:\{|\w+\(.*)$)/gm)
  ].map(([literal]) => literal)
}

/** Those of `references` whose file or name is gone. */
const missing = (references: ReadonlyArray<Reference>): Array<string> => {
  const strings = new Map<string, ReadonlyArray<string>>()
  return references.flatMap(({ file, name }) => {
    const path = pathOf(file)
    if (path === undefined) return [`${file}: there is no such test file`]
    const known = strings.get(path) ?? stringsOf(readFileSync(join(root, path), "utf8"))
    strings.set(path, known)
    return known.some((literal) => literal.includes(name)) ? [] : [`${path}: no test is called "${name}"`]
  })
}

const listed: Record<string, ReadonlyArray<string>> = await Bun.file(
  join(root, "tests/sim/test/scenarioNames.json")
).json()
const page = readFileSync(join(root, "tests/sim/test/scenarios.md"), "utf8")

test("every test that the page of scenarios names is there", () => {
  const references = referencesOf(listed)
  expect(references.length).toBeGreaterThanOrEqual(300)
  expect(missing(references)).toEqual([])
})

test("every row of the page names a test or says why not", () => {
  const rows = page.split("\n").filter((line) => line.startsWith("| ") && !/^\| (---|what) /.test(line))
  const silent = rows.filter(
    (row) => filesIn(row).length === 0 && !/\| (later|does not apply|missing): .+ \|$/.test(row)
  )
  expect(rows.length).toBeGreaterThan(30)
  expect(silent).toEqual([])
  expect(new Set(rows.flatMap(filesIn))).toEqual(new Set(Object.keys(listed)))
})

test("a test that is gone, renamed, or only spoken of in a comment is noticed", () => {
  const here = { "core/raft/safety": ["a randomly driven group", "no such test"], "core/raft/nowhere": ["x"] }
  expect(missing(referencesOf(here))).toEqual([
    'packages/core/test/raft/safety.test.ts: no test is called "no such test"',
    "core/raft/nowhere: there is no such test file"
  ])
  expect(stringsOf('// "a"\n/* "b" */\ntest("c", () => {})\nx = {\n  d: {\n')).toEqual(['"c"', "  d"])
})
