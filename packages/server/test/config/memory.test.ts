import { expect, spyOn, test } from "bun:test"
import { defaultStoreConfig } from "@reefkv/core"
import { Effect } from "effect"
import { decodeAndAdjust } from "../../src/config/decode.ts"
import { nodeKeys } from "../../src/config/nodeKeys.ts"

const mib = 1024 * 1024
const decode = (flags: Record<string, string>, limitBytes: number | undefined) => {
  using _ = spyOn(process, "constrainedMemory").mockReturnValue(limitBytes as number)
  return Effect.runSync(decodeAndAdjust(nodeKeys, { flags }))
}
const cacheMibOf = (flags: Record<string, string>, limitBytes = 0) =>
  decode(flags, limitBytes).values.storage.cacheBytes / mib

test.each([undefined, 0, 2 ** 64, 1024 * mib, 64 * 1024 * mib])("the defaults stay with the limit %d", (limitBytes) => {
  const { adjustments, values } = decode({}, limitBytes)
  expect([values.storage.cacheBytes, values.raftstore, adjustments]).toEqual([96 * mib, defaultStoreConfig, []])
})

test("a small container lowers the sizes and says so, and no limit is refused", () => {
  const { adjustments, values } = decode({}, 256 * mib)
  expect([values.storage.cacheBytes, values.raftstore.openWritesMaxBytes]).toEqual([8 * mib, 16 * mib])
  expect(adjustments[0]).toEqual({ isWarning: false, text: expect.stringContaining("the container's memory") })
  expect(cacheMibOf({}, mib)).toBe(4)
})

test("the setting wins over the container, and a size that is set wins over both", () => {
  expect(cacheMibOf({ "storage.memory": "2GiB" }, 256 * mib)).toBe(306)
  expect(cacheMibOf({ "storage.memory": "auto" }, 256 * mib)).toBe(8)
  expect(cacheMibOf({ "storage.memory": "256MiB", "storage.cache-size": "96MiB" }, 256 * mib)).toBe(96)
  const flags = { "storage.memory": "256MiB", "raftstore.open-writes-max-size": "128MiB" }
  expect(decode(flags, 0).values.raftstore.openWritesMaxBytes).toBe(128 * mib)
})

test("the stores of a node share the memory, and a queue has room for the largest entry", () => {
  expect(cacheMibOf({ "storage.memory": "1GiB", "node.stores": "4" })).toBe(8)
  const { raftstore } = decode({ "storage.memory": "256MiB", "raftstore.raft-entry-max-size": "32MiB" }, 0).values
  expect([raftstore.openWritesMaxBytes, raftstore.maxUncommittedBytes]).toEqual([32 * mib, 32 * mib])
})

test.each(["64MiB", "256", "0", "much", "-1GiB"])("the memory %s is refused with the cause", (memory) => {
  const { message } = Effect.runSync(Effect.flip(decodeAndAdjust(nodeKeys, { flags: { "storage.memory": memory } })))
  expect(message).toContain("at least 128MiB, which the runtime, the code and the smallest caches need")
})
