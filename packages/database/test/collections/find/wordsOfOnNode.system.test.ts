import { expect, test } from "bun:test"
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { frozenWords, hashOfAllWords } from "./allWords.ts"

test.skipIf(Bun.which("node") === null)(
  "Node gives the same words, also in a Turkish locale",
  async () => {
    const { outputs } = await Bun.build({
      entrypoints: [join(import.meta.dir, "../../../src/collections/find/wordsOf.ts")],
      target: "node"
    })
    const input = `${await outputs[0].text()}
    console.log((${hashOfAllWords})(wordsOf, process.getBuiltinModule("node:crypto").createHash("sha256")))`
    const env = { ...process.env, LC_ALL: "tr_TR.UTF-8" }
    const { stderr, stdout } = spawnSync("node", ["--input-type=module"], { input, env, encoding: "utf8" })
    expect(stdout.trim(), stderr).toBe(frozenWords)
  },
  60_000
)
