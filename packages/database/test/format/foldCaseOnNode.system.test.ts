import { expect, test } from "bun:test"
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { hashOfAll, ofUnicode14 } from "./allFolds.ts"

test.skipIf(Bun.which("node") === null)("Node gives the same bytes, also in a Turkish locale", async () => {
  const source = await Bun.file(join(import.meta.dir, "../../src/format/foldCase.ts")).text()
  const input = `${new Bun.Transpiler({ loader: "ts" }).transformSync(source)}
    import { createHash } from "node:crypto"
    console.log((${hashOfAll})(foldCase, createHash("sha256")))`
  const env = { ...process.env, LC_ALL: "tr_TR.UTF-8" }
  const { stdout } = spawnSync("node", ["--input-type=module"], { input, env, encoding: "utf8" })
  expect(stdout.trim()).toBe(ofUnicode14)
})
