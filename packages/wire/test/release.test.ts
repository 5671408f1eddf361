import { expect, test } from "bun:test"
import { isTooOld, RELEASE, tooOldText } from "../src/release.ts"

test("releases are compared as numbers", () => {
  const old = ["0.1.0", "0.2.0", "0.9.0", "0.13.0", "0.13.99"]
  expect(
    [...old, "0.14.0", "0.14.0-rc.1", "0.100.0", "1.0.0", "10.2.0", "", "0123abc", RELEASE].filter(isTooOld)
  ).toEqual(old)
})

test("the refusal names the process, its release and the upgrade step", () => {
  expect(tooOldText("store 4", "0.9.0")).toBe(
    `store 4 runs ReefKV 0.9.0, which cannot work with ${RELEASE}: upgrade it to 0.14 first, or stop all processes and upgrade them together. See docs/guide/upgrade.md`
  )
})
