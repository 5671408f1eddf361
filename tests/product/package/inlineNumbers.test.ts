import { expect, test } from "bun:test"
import { inlineNumbers } from "../../../packages/reefkv/scripts/inlineNumbers.ts"

test("a numeric constant is replaced by blanks", () => {
  expect(inlineNumbers("var a = 1e4;\nf(a, (a) => a++);")).toEqual({
    code: "            \nf(a, (a) => a++);",
    numbers: { a: "1e4" }
  })
})

test.each([
  "var a = 1; f(() => a++);",
  "var a = 1; f(() => ({ a } = b));",
  "var a = 1; for (a of b);",
  "var a = 1; var a = f(a);",
  "var a = 1; export { a as b };",
  "var a = 1 + b;",
  "var a = 1n;",
  "function f() { var a = 1; }"
])("%s stays", (code) => {
  expect(inlineNumbers(code)).toEqual({ code, numbers: {} })
})
