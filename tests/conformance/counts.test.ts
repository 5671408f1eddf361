import { expect, test } from "bun:test"
import { countsOf } from "./counts.ts"

const group = (name, checks, failed) => `${name.padEnd(42)} ${checks} checks    ${failed} failed   12 ms\n`

test("groups are counted, and their checks apart", () => {
  const output = `${group("puts", 900, 0)}${group("scans", 100, 0)}1000 passed, 0 failed\n`
  expect(countsOf(output, 0)).toEqual({ passed: 2, failed: 0, checks: 1000 })
})

test("a group with failed checks is one failure", () => {
  const output = `${group("puts", 900, 7)}${group("scans", 100, 0)}993 passed, 7 failed\n`
  expect(countsOf(output, 1)).toEqual({ passed: 1, failed: 1, checks: 1000 })
})

test("a program without groups is one test", () => {
  expect(countsOf("20000 passed, 0 failed\n", 0)).toEqual({ passed: 1, failed: 0, checks: 20_000 })
  expect(countsOf("19999 passed, 1 failed\n", 1)).toMatchObject({ passed: 0, failed: 1 })
})

test("a crash, a bad exit code and a program that checked nothing are failures", () => {
  expect(countsOf(group("puts", 9, 0), 0)).toMatchObject({ passed: 1, failed: 1 })
  expect(countsOf("9 passed, 0 failed\n", 2)).toMatchObject({ passed: 0, failed: 1 })
  expect(countsOf("0 passed, 0 failed\n", 0)).toMatchObject({ passed: 0, failed: 1 })
})
