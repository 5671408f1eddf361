/** `reefkv start -- command`, as CI calls it. */
import { expect, test } from "bun:test"
import { join } from "node:path"

const main = join(import.meta.dir, "../src/cli/reefkv.ts")

test("start does not exit with 0 if a signal stops its command", async () => {
  await using child = Bun.spawn([process.execPath, main, "start", "--stores", "1", "--", "cat"], { stdin: "pipe" })
  // `cat` runs when it has copied a line.
  child.stdin.write("a line\n")
  await child.stdin.flush()
  await child.stdout.getReader().read()
  child.kill("SIGTERM")
  expect(await child.exited).toBe(143)
}, 60_000)
