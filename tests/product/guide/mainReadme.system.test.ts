/** The example of the repository's README prints what it says, with each of the lines that it offers for `db`. */
import { expect, test } from "bun:test"
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { makeWorkplace, spawnProcess } from "@reefkv/node/testing"

const testTimeoutMs = 120_000
const home = join(import.meta.dir, "../../../packages/reefkv")
const readme = readFileSync(join(home, "../../README.md"), "utf8")
const examples = Array.from(readme.matchAll(/^```ts\n(.*?)^```$/gms), ([, text]) => text)
const [example = ""] = examples
const offered = Array.from(example.matchAll(/^(?:\/\/ )?(const db = .*)$/gm), ([, line]) => line)
const promised = Array.from(example.matchAll(/^\/\/ → (.*)$/gm), ([, line]) => line)

test("there is one example, for files, memory and a cluster", () => {
  expect(examples).toHaveLength(1)
  expect(offered.map((line) => /await (\w+\(.?)/.exec(line)?.[1])).toEqual(['open("', "open()", 'connect("'])
  expect(example.trimEnd().split("\n").length).toBeLessThanOrEqual(25)
  expect(promised).not.toEqual([])
})

test.each(offered)(
  "%s",
  async (line) => {
    await using workplace = makeWorkplace()
    const cwd = workplace.directory
    mkdirSync(join(cwd, "node_modules"))
    symlinkSync(home, join(cwd, "node_modules/reefkv"))
    symlinkSync(dirname(Bun.resolveSync("zod/package.json", home)), join(cwd, "node_modules/zod"))
    const command = /`npx reefkv (.*)`/.exec(line)?.[1]
    // Only the port differs from the README, because another cluster may run on this machine.
    const args = [...(command?.split(" ") ?? []), "--port", "0"]
    const cluster = command && spawnProcess({ name: command, main: join(home, "src/cli/reefkv.ts"), args, cwd })
    try {
      const address = cluster ? (await cluster.waitForLine(/connect\("([^"]+)"/))[1] : ""
      const main = join(cwd, "example.ts")
      writeFileSync(main, example.replace(/^const db = .*$/m, line.replace("127.0.0.1:2379", address)))
      expect(await spawnProcess({ name: "example", main, args: [], cwd }).awaitEnd()).toMatchObject({
        code: 0,
        lines: promised
      })
    } finally {
      if (cluster) await cluster.stop()
    }
  },
  testTimeoutMs
)
