import { expect, test } from "bun:test"
import { runtimeProblem } from "../src/index.ts"

test("a Node without version 10 of Node-API is refused, also if it is a Node 22", () => {
  expect(runtimeProblem({ node: "20.20.2", napi: "9" })).toEndWith("this is Node 20.20.2")
  expect(runtimeProblem({ node: "22.12.0", napi: "9" })).toContain("needs Node 22.14")
  expect(runtimeProblem({ node: "22.14.0", napi: "10" })).toBeUndefined()
  expect(runtimeProblem({ node: "22.0.0", napi: "8", deno: "2.0.0" })).toBeUndefined()
  expect(runtimeProblem()).toBeUndefined()
})
