import { expect, test } from "bun:test"
import { Effect } from "effect"
import { decodeAndAdjust } from "../../src/config/decode.ts"
import { nodeKeys } from "../../src/config/nodeKeys.ts"

test.each([
  ["raftstore.region-max-size", "96", /^raftstore.region-max-size .* means 96 bytes. For MiB, write "96MiB"$/],
  ["storage.cache-size", "2048", /^storage.cache-size .* write "2048MiB"$/],
  ["raftstore.disk-reserve-size", "500", /write "500MiB"$/],
  ["raftstore.key-max-size", "8", /write "8KiB"$/],
  ["storage.memory", "512", /^refused: .* write "512MiB"$/],
  ["raftstore.region-max-size", "96B", /^$/],
  ["raftstore.region-max-size", "65536", /^$/],
  ["raftstore.key-max-size", "1024", /^$/],
  ["raftstore.disk-reserve-size", "0", /^$/],
  ["schedule.max-merge-region-size", "20", /^$/]
])("%s = %s", (name, text, expected) => {
  const said = Effect.match(decodeAndAdjust(nodeKeys, { flags: { [name]: text } }), {
    onFailure: ({ message }) => `refused: ${message}`,
    onSuccess: ({ adjustments }) => adjustments.flatMap(({ isWarning, text }) => (isWarning ? [text] : [])).join()
  })
  expect(Effect.runSync(said)).toMatch(expected)
})
