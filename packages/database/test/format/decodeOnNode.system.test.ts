import { expect, test } from "bun:test"
import { join } from "node:path"
import { plainBytesMax } from "../../src/format/decodePlain.ts"

const run = async (...flags: Array<string>) => {
  const { outputs } = await Bun.build({ entrypoints: [join(import.meta.dir, "decodeOnNode.ts")], target: "node" })
  const stdin = Buffer.from(await outputs[0].text())
  const { exitCode, stderr, stdout } = Bun.spawnSync(["node", "--expose-gc", "--input-type=module", ...flags], {
    stdin
  })
  expect({ exitCode, stderr: stderr.toString() }).toEqual({ exitCode: 0, stderr: "" })
  return JSON.parse(stdout.toString())
}

test.skipIf(Bun.which("node") === null)("a decoded string does not keep its long row in memory", async () => {
  const { isCompiled, keptBytes } = await run()
  expect(isCompiled).toBe(true)
  expect(keptBytes).toBeLessThan(plainBytesMax / 4)
})

test.skipIf(Bun.which("node") === null)(
  "rows are decoded without a warning where code generation is forbidden, and it is tried only once",
  async () => {
    expect(await run("--disallow-code-generation-from-strings")).toMatchObject({ attempts: 1, isCompiled: false })
  }
)
