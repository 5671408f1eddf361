import { expect, test } from "bun:test"
import { transformSync } from "esbuild"
import { shortConstants } from "../../../packages/reefkv/scripts/shortConstants.ts"
import { programOf } from "../../../packages/reefkv/scripts/topLevel.ts"

const shortened = (code: string, isOfLibrary = (_: number) => false) =>
  shortConstants(code, programOf(code), isOfLibrary)

test("a module computes the same with short names, and its positions stay", () => {
  const code = `var options = { size: 2 };
var _a = 5;
var hidden = (options) => options;
result({ options }, hidden(1), options.size * _a);`
  const { code: short, constants } = shortened(code)
  expect(constants).toEqual({ options: "_b" })
  expect(short.length).toBe(code.length)
  const results = []
  new Function("result", transformSync(short, { define: constants }).code)((...values) => results.push(...values))
  expect(results).toEqual([{ options: { size: 2 } }, 1, 10])
})

test("functions, classes, exports, variables and a bundler's helpers keep their names", () => {
  const code = `var arrow = () => 1;
var plain = function () {};
var Named = class {};
var either = globalThis.other ?? (() => 1);
var exported = {};
var counter = 0;
var twice = [];
var twice = [];
var __require = make();
counter++;
export { exported };`
  expect(shortened(code)).toEqual({ code, constants: {} })
})

test("a constant that is exported with `as` gets a short name, and its exports keep theirs", () => {
  expect(shortened("var options = {};\nexport { options as options, options as aB };")).toEqual({
    code: "var _a      = {};\nexport { _a      as options, _a      as aB };",
    constants: { options: "_a" }
  })
})

test("a table keeps its name if a stack trace shows it for an assigned function", () => {
  const code = "var decoders = [];\ndecoders[0] = () => 1;"
  expect(shortened(code)).toEqual({ code, constants: {} })
})

test("the functions of a library get short names, and its classes keep theirs", () => {
  const code = "var ours = () => 1;\nfunction plain() {}\nvar arrow = () => 1;\nclass Named {}\nvar Other = class {};"
  const isOfLibrary = (position: number) => position >= code.indexOf("function")
  expect(shortened(code, isOfLibrary).constants).toEqual({ plain: "_a", arrow: "_b" })
})
