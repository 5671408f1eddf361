import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { testSources } from "./seeds.ts"
import { root, testFiles } from "./tiers.ts"
import { unawaitedLines } from "./unawaited.ts"

test("each expectation about a promise is awaited or returned", () => {
  const sources = new Map(testSources())
  for (const file of testFiles()) if (!sources.has(file)) sources.set(file, readFileSync(join(root, file), "utf8"))
  expect([...sources].flatMap(([file, text]) => unawaitedLines(text).map((line) => `${file}:${line}`))).toEqual([])
})

test.each([
  ['expect(put()).rejects.toThrow("full")', [1]],
  ['const text = "…"\nexpect(\n  get()\n).resolves.not.toBe(1)', [2]],
  ["void expect(get()).resolves.toBe(1)", [1]],
  ['expect(async () => put()).toThrow("full")', [1]],
  ['test("a", async () => { if (isFull) expect(put()).rejects.toThrow("full") })', [1]],
  ["fc.assert(holds)", [1]],
  ["const keys = fc.sample(key)", [1]],
  ["await fc.assert(holds)", []],
  ['await expect(put()).rejects.toThrow("full")', []],
  ['await (isFull ? expect(put()).rejects.toThrow("full") : put())', []],
  ['isFull ? expect(put()).rejects.toThrow("full") : put()', [1]],
  ['const fails = () => expect(put()).rejects.toThrow("full")', []],
  ['function fails() { return expect(put()).rejects.toThrow("full") }', []],
  ['expect(text).toBe("expect(put()).rejects.toBe(1)")', []]
])("the unawaited expectations of %j are on the lines %j", (text, lines) => {
  expect(unawaitedLines(text)).toEqual(lines)
})
