/** The package's build rewrites functions so that they load faster. They must do the same as before. */
import { expect, test } from "bun:test"
import { decode, encode } from "@jridgewell/sourcemap-codec"
import { callNotes, compileHints, editCode, editSourceMap } from "../../../packages/reefkv/scripts/compileHints.ts"

/** Runs the code, and gives it the hints for the calls that it has made. */
const hinted = (code) => {
  const called = new Set()
  const notes = callNotes(code, (start) => `called.add(${start})`)
  new Function("called", editCode(code, notes))(called)
  const hints = compileHints(code, (start) => called.has(start))
  return editCode(code, hints)
}

test.each([
  ["f = (a) => a + 1", "f = function(a) {return  a + 1}"],
  ["f = async (a) => { await a }", "f = async function(a)  { await a }"],
  ["f = (a = () => 1) => ({ a })", "f = function(a = () => 1) {return  ({ a })}"],
  ["f = () => () => 1", "f = function() {return  () => 1}"],
  ["f = () => function () { return this }", "f = function() {return  function () { return this }}"],
  ["f = () => () => 1; f()", "f = (() => function() {return  1}); f()"],
  ["f = () => () => 1; f()()", "f = (() => (() => 1)); f()()"],
  ["f = function () {}; f()", "f = (function () {}); f()"],
  ["({ m() { return () => 1 } }).m()", "({ m() { return function() {return  1} } }).m()"]
])("%j becomes %j", (code, expected) => expect(hinted(code)).toBe(expected))

test.each([
  "f = () => this",
  "f = (a = this) => () => a",
  "f = () => () => this",
  "f = () => ({ [this.name]() {} })",
  "function g() { return () => arguments[0] } g()",
  "function g() { return () => new.target } g()",
  "({ m() { return () => super.m } }).m()",
  "new (class { constructor() {} field = () => this })",
  "f = () =>\n1",
  "f = a => a",
  "() => 1, 2",
  "function g() { return () => 1 }"
])("%j stays as it is", (code) => expect(hinted(code)).toBe(code))

test("the source map points to the same words after the edits", () => {
  const code = "f = () => one(two, () => three); g = () => { four }\nfive = () => six"
  const wordsAt = (text, map) =>
    decode(JSON.parse(map).mappings).flatMap((segments, line) =>
      segments.map(([column]) => /^\w*/.exec(text.split("\n")[line].slice(column))[0])
    )
  const lines = code.split("\n").map((line) => Array.from(line.matchAll(/\w+/g), ({ index }) => [index, 0, 0, 0]))
  const map = JSON.stringify({ mappings: encode(lines) })
  const hints = compileHints(code, (start) => start === 4)
  expect(wordsAt(editCode(code, hints), editSourceMap(map, code, hints))).toEqual(code.match(/\w+/g))
})
