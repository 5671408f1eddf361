import { expect, test } from "bun:test"
import { join } from "node:path"

test.skipIf(Bun.which("node") === null).each([
  [[], { attempts: 2, hasReader: true }],
  [["--disallow-code-generation-from-strings"], { attempts: 1, hasReader: false }]
])("Node with the flags %j decodes many rows, and tries no reader after a refusal", async (flags, expected) => {
  const { outputs } = await Bun.build({ entrypoints: [join(import.meta.dir, "readersOnNode.ts")], target: "node" })
  const stdin = Buffer.from(await outputs[0].text())
  const { stderr, stdout } = Bun.spawnSync(["node", "--input-type=module", ...flags], { stdin })
  expect(stderr.toString()).toBe("")
  expect(JSON.parse(stdout.toString())).toEqual(expected)
})
