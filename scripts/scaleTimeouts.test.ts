import { expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseTimeScale } from "../packages/node/src/testing/deadlines.ts"
import { root } from "./tiers.ts"

test("TEST_TIME_SCALE is a number from 1 to 100, or empty", () => {
  expect([undefined, "", "1", "2.5", "100"].map(parseTimeScale)).toEqual([1, 1, 1, 2.5, 100])
  for (const bad of ["slow", "0", "0.5", "-2", "101", "Infinity"])
    expect(() => parseTimeScale(bad)).toThrow(`TEST_TIME_SCALE must be a number from 1 to 100, got "${bad}"`)
})

const hanging = `
  import { setDefaultTimeout, test } from "bun:test"
  import { awaitCondition } from ${JSON.stringify(join(root, "packages/node/src/testing/awaitCondition.ts"))}
  setDefaultTimeout(1)
  const hang = () => new Promise(() => {})
  test("default", hang)
  test("number", hang, 2)
  test("options", hang, { timeout: 3 })
  test.skipIf(false).concurrent.each([7])("chain %d", hang, 4)
  test("helper", () => awaitCondition("nothing", () => undefined, 5), 60_000)`

test("the scale reaches each form of a test's timeout, and the deadline of a helper", () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-scale-"))
  try {
    writeFileSync(join(folder, "hanging.test.ts"), hanging)
    const env = { ...process.env, TEST_TIME_SCALE: "10" }
    const { stderr } = Bun.spawnSync([process.execPath, "test", join(folder, "hanging.test.ts")], { cwd: root, env })
    const output = Bun.stripANSI(stderr.toString())
    expect(new Set(output.match(/(?<=timed out after )\d+/g))).toEqual(new Set(["10", "20", "30", "40"]))
    expect(output).toContain("chain 7")
    expect(output).toContain("not within 50 ms: nothing")
  } finally {
    rmSync(folder, { recursive: true })
  }
}, 120_000)
