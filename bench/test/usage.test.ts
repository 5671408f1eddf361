import { expect, test } from "bun:test"
import { benchNames } from "../src/tiny.ts"
import { usageOf } from "../src/usage.ts"

test("the help of one benchmark has only its options", () => {
  expect(
    usageOf(["micro"])
      .match(/(?<=^ {2}--)\S+/gm)
      .join(" ")
  ).toBe("json tiny directory engines config full only time against rounds")
})

test.each([...benchNames])("the help of %s has its section", (name) => {
  expect(usageOf([name])).toMatch(new RegExp(`^(\\w+, )?${name}\\b`, "m"))
})
