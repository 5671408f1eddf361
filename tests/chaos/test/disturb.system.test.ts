/** Each harmless disturbance once. The run mounts volumes, so it needs a process of its own. */
import { expect, test } from "bun:test"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { huntTest } from "../../../scripts/sample.ts"
import { disturbanceNames } from "../src/disturb/disturbances.ts"
import { whyNoVolumes } from "../src/disturb/volumes.ts"
import { whyNoStrace } from "../src/power/strace.ts"

const main = join(import.meta.dir, "../src/main.ts")
const testTimeoutMs = 900_000

const obstacle = whyNoStrace() ?? whyNoVolumes(tmpdir())
if (obstacle !== undefined) {
  const message = `Harmless disturbances are not tested on real files: ${obstacle}`
  if (process.env["CI"]) throw new Error(message)
  console.warn(message)
}

const chaos = async (...args) => {
  await using child = Bun.spawn([process.execPath, main, ...args], { stderr: "pipe" })
  const output = (await Promise.all([child.stdout.text(), child.stderr.text()])).join("")
  return { output, exitCode: await child.exited }
}

huntTest.skipIf(obstacle !== undefined)(
  "disturbances that destroy nothing harm no other caller, and leave nothing behind",
  async () => {
    const { exitCode, output } = await chaos("--disturb", "all", "--repeats", "1", "--clients", "1", "--seed", "test")
    expect(exitCode, output).toBe(0)
    for (const name of [...disturbanceNames, "failed reads of the data", "protected calls", "backups"])
      expect(output).toMatch(new RegExp(`^disturbances:.* ${name} [1-9]`, "m"))
  },
  testTimeoutMs
)

test(
  "an unknown disturbance is refused",
  async () => {
    expect(await chaos("--disturb", "pauses,floods")).toEqual({
      output: 'error: --disturb: no disturbance is named "floods"\n',
      exitCode: 2
    })
  },
  testTimeoutMs
)
