import { expect, test } from "bun:test"
import { Effect } from "effect"
import { decodeAndAdjust, exampleToml } from "../../src/config/decode.ts"
import { nodeKeys } from "../../src/config/nodeKeys.ts"

const to = { "backup.to": "archive" }

test.each([
  [{ flags: { ...to, "backup.key-file": "" } }, /^refused: .*would not be encrypted/],
  [{ flags: to, env: { REEFKV_BACKUP_KEY_FILE: "" } }, /^refused: .*REEFKV_BACKUP_KEY_FILE/],
  [{ flags: { ...to, "backup.key-file": "" }, env: { REEFKV_BACKUP_KEY: "k" } }, /^refused: backup.key-file .* empty/],
  [{ env: { REEFKV_BACKUP_TO: "" } }, /^refused: .*REEFKV_BACKUP_TO.* is empty/],
  [{ flags: { "security.rights-path": "" } }, /^refused: security.rights-path .* empty/],
  [{ flags: { "node.peers": "" } }, /^refused: node.peers .* empty/],
  [{ flags: { "node.peers": ",," } }, /^refused: node.peers .* empty/],
  [{ env: { REEFKV_SECURITY_CERT_ALLOWED_CN: " , " } }, /^refused: security.cert-allowed-cn .* empty/],
  [{ flags: { "node.peers": "a,b," } }, /^$/],
  [{ flags: { "node.peers": "a" }, env: { REEFKV_NODE_PEERS: "" } }, /^$/],
  [{ flags: { "node.data-dir": " " } }, /^refused: node.data-dir .* empty/],
  [{ flags: { "tracing.endpoint": "", "schedule.isolation-level": "" } }, /^$/],
  [{ flags: { "backup.keep": "1d" } }, /^refused: backup.keep .* without backup.to/],
  [{ env: { REEFKV_BACKUP_KEEP: "1d" } }, /^backup.keep .* without backup.to/],
  [{ flags: { ...to, "backup.s3-region": "r" } }, /^refused: backup.s3-region .* folder/],
  [{ flags: to, toml: { path: "a.toml", text: '[backup]\nkey-file = ""' } }, /^backup.key-file .* not be encrypted/],
  [{ flags: to, env: { REEFKV_BACKUP_KEY: "k" }, toml: { path: "example.toml", text: exampleToml(nodeKeys) } }, /^$/]
])("a setting without its expected effect is refused or warned of (%#)", (sources, expected) => {
  const said = Effect.match(decodeAndAdjust(nodeKeys, sources), {
    onFailure: ({ message }) => `refused: ${message}`,
    onSuccess: ({ adjustments }) => adjustments.map(({ text }) => text).join()
  })
  expect(Effect.runSync(said)).toMatch(expected)
})
