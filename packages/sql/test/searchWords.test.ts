import { expect, test } from "bun:test"
import { type } from "arktype"
import * as v from "valibot"
import { z } from "zod"
import { z as z3 } from "zod/v3"
import { searchWords } from "../src/searchWords.ts"

const expected = '"green" "tea"'

test.each([
  ["zod", (text) => z.string().transform(searchWords).parse(text)],
  ["zod's preprocess", (text) => z.preprocess(searchWords, z.string()).parse(text)],
  ["zod 3", (text) => z3.string().transform(searchWords).parse(text)],
  ["valibot", (text) => v.parse(v.pipe(v.string(), v.transform(searchWords)), text)],
  ["arktype", (text) => type("string").pipe(searchWords).assert(text)],
  ["map", (text) => [text].map(searchWords)[0]]
])("searchWords is a callback of %s", (_, call) => {
  expect(call("green tea")).toBe(expected)
})

test.each([["key"], [1n], [true], [null], [["a"]], [new Date(0)], [{ id: 1 }]])(
  "the key %p that forEach passes is no option",
  (key) => {
    expect(searchWords("green tea", key)).toBe(expected)
  }
)

test("a misspelled option is reported", () => {
  for (const options of [{ prefixes: true }, { prefix: true, limit: 1 }])
    expect(() => searchWords("a", options)).toThrow(Object.keys(options).at(-1))
})
