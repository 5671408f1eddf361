/** A snapshot at a timestamp in the future changes nothing for other readers and writers. */
import { expect, test } from "bun:test"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { later } from "../../src/format/timestamps.ts"

test.each([1, 3_000, 59_000, 3_600_000])("a read %d ms ahead hides no later commit", async (aheadMs) => {
  await using world = await virtualStore()
  const { raw } = world.process()
  const write = (value: string) => raw.transaction((tx) => tx.put("k", value), { timeoutMs: 500 })
  await write("before")
  const timestamp = later(await raw.snapshot().timestamp(), aheadMs)
  const future = raw.snapshot({ timestamp })
  await write("first")
  expect(await future.getString("k")).toBe("first")

  await write("second")
  expect(await raw.snapshot().getString("k")).toBe("second")
  await write("third")
  expect(await raw.transaction((tx) => tx.getString("k"))).toBe("third")

  expect(await future.timestamp()).toBe(timestamp)
})

test("the hold of a snapshot in the future hides no later commit", async () => {
  await using world = await virtualStore()
  const { raw } = world.process()
  const hold = raw.snapshot({ timestamp: later(await raw.snapshot().timestamp(), 30_000) }).hold()
  await world.clock.pause(3_000)
  await raw.transaction((tx) => tx.put("k", "new"))
  expect(await raw.snapshot().getString("k")).toBe("new")
  hold.release()
})

test("a read at the highest timestamp does not make other timestamps count as past", async () => {
  await using world = await virtualStore()
  const { raw } = world.process()
  await raw.snapshot({ timestamp: 2n ** 64n - 1n }).get("k")
  await raw.snapshot({ timestamp: later(await raw.snapshot().timestamp(), 3_000) }).get("k")
  await raw.transaction((tx) => tx.put("k", "new"))
  expect(await raw.snapshot().getString("k")).toBe("new")
})
