/** The other variants of the tests in playground.system.test.ts. */
import { describe } from "bun:test"
import { testExit, testSecondStart } from "./support/play.ts"

describe("--exit", () => {
  testExit("memory")
  testExit("memory", "--processes")
  testExit("sqlite", "--processes")
})

describe("--data", () => testSecondStart("--processes"))
