import { expect, test } from "bun:test"
import { runtimeProblem } from "../src/runtimeProblem.ts"

test("Node, Deno and this runtime are accepted", () => {
  expect(runtimeProblem({ node: "26.0.0" })).toBeUndefined()
  expect(runtimeProblem({ node: "22.0.0", deno: "2.0.0" })).toBeUndefined()
  expect(runtimeProblem()).toBeUndefined()
})

test.each(["0.8.1", "1.3.14", "1.4.0", "1.4.0-canary.7"])(
  "Bun %s is refused with the oldest version that works",
  (bun) => {
    expect(runtimeProblem({ bun })).toEndWith(`needs Bun 1.4.1 or later; this is Bun ${bun}`)
  }
)

test.each(["1.4.1", "1.4.10", "1.5.0", "1.10.0", "1.30.0", "2.0.0"])("Bun %s is accepted", (bun) => {
  expect(runtimeProblem({ bun })).toBeUndefined()
})
