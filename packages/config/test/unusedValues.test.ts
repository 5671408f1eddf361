import { expect, test } from "bun:test"
import { Effect } from "effect"
import { decodeAndAdjust, exampleToml } from "../src/decode.ts"
import { nodeKeys } from "../src/nodeKeys.ts"

const to = { "backup.to": "archive" }

test.each([
  [{ flags: { ...to, "backup.key-file": "" } }, /^refused: .*would not be encrypted/],
  [{ flags: to, env: { REEFKV_BACKUP_KEY_FILE: "" } }, /^refused: .*REEFKV_BACKUP_KEY_FILE/],
  [{ flags: { ...to, "backup.key-file": "" }, env: { REEFKV_BACKUP_KEY: "k" } }, /^backup.key-file .* not set/],
  [{ env: { REEFKV_BACKUP_TO: "" } }, /^backup.to .* no backup/],
  [{ flags: { "security.rights-path": "" } }, /^security.rights-path .* not set/],
  [{ flags: { "node.peers": "" } }, /^node.peers .* cluster of its own/],
  [{ flags: { "node.data-dir": "" } }, /^node.data-dir .* empty/],
  [{ flags: { "backup.keep": "1d" } }, /^backup.keep .* without backup.to/],
  [{ flags: { ...to, "backup.s3-region": "r" } }, /^backup.s3-region .* folder/],
  [{ flags: to, toml: { path: "a.toml", text: '[backup]\nkey-file = ""' } }, /^backup.key-file .* not be encrypted/],
  [{ flags: to, env: { REEFKV_BACKUP_KEY: "k" }, toml: { path: "example.toml", text: exampleToml(nodeKeys) } }, /^$/]
])("a setting without its expected effect is refused or warned of (%#)", (sources, expected) => {
  const said = Effect.match(decodeAndAdjust(nodeKeys, sources), {
    onFailure: ({ message }) => `refused: ${message}`,
    onSuccess: ({ adjustments }) => adjustments.map(({ text }) => text).join()
  })
  expect(Effect.runSync(said)).toMatch(expected)
})
