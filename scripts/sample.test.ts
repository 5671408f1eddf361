import { expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { sampleOf } from "./sample.ts"
import { root } from "./tiers.ts"

const program = `import { test } from "bun:test"
import { ciOrHunt, huntTest, sampleOf } from ${JSON.stringify(join(import.meta.dir, "sample.ts"))}
test("both", () => console.log("ran", ciOrHunt(1, 2), sampleOf(["a", "b"], (name) => name === "b").join()))
huntTest("plain", () => console.log("ran plain"))
huntTest.concurrent.each(["row"])("%s", (row) => console.log("ran", row))`

test.each([
  ["", ["ran 1 b"]],
  ["1", ["ran 2 a,b", "ran plain", "ran row"]]
])("with TEST_HUNT=%p, a file prints %j", (TEST_HUNT, expected) => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-sample-"))
  try {
    const file = join(folder, "some.test.ts")
    writeFileSync(file, program)
    const options = { cwd: root, env: { ...process.env, TEST_HUNT } }
    const { exitCode, stdout } = Bun.spawnSync([process.execPath, "test", file], options)
    expect(stdout.toString().match(/^ran .*/gm)).toEqual(expected)
    expect(exitCode).toBe(0)
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test("an empty sample is refused", () => {
  expect(() => sampleOf(["a", "b"], (name) => name === "c")).toThrow("the sample has none of the 2 cases")
})
