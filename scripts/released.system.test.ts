import { expect, test } from "bun:test"
import { join } from "node:path"

test("the tests of the releases pass, except for the accepted differences", async () => {
  const child = Bun.spawn([process.execPath, join(import.meta.dir, "released/main.ts")], { stderr: "pipe" })
  const [output, errors, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited])
  console.log(output)
  expect(code, errors + output.split("differences.txt:").at(-1)).toBe(0)
}, 1_200_000)
