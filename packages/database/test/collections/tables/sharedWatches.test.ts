/** Watches of one range share the feed of the stores, and each keeps the promises of a watch that is alone. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { toText } from "@reefkv/client"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { Watcher } from "../../../../client/src/watch/Watcher.ts"

const { take } = Watcher.prototype
let world: VirtualStore
let takes: ReturnType<typeof spyOn>
beforeEach(async () => {
  world = await virtualStore({ watchBytesMax: 2_000 })
  takes = spyOn(Watcher.prototype, "take")
})
afterEach(async () => {
  takes.mockRestore()
  await world.close()
})

const openFeeds = () => new Set(takes.mock.contexts.filter(({ hasEnded }) => !hasEnded)).size
const settle = (ms = 50) => world.clock.pause(ms)
const now = () => world.store.snapshot().timestamp()
const range = (from, to) => Array.from({ length: to - from }, (_, i) => String(from + i))
const write = async (from, to) => {
  for (const value of range(from, to)) await world.store.transaction((tx) => tx.put("k", value))
  await settle()
}
const follow = (options = {}, afterEachChange = () => {}) => {
  const stop = new AbortController()
  const seen = { values: [], error: undefined, stop: () => stop.abort() }
  const read = async () => {
    for await (const change of world.store.watch({ prefix: "k", signal: stop.signal, ...options })) {
      seen.values.push(toText(change.value))
      await afterEachChange(change)
    }
  }
  read().catch((error) => {
    seen.error = error.reason
  })
  return seen
}

test("watches of one range share a feed until the last one ends, and get their own bytes", async () => {
  const all = [follow({}, ({ value }) => value.fill(0)), follow(), follow()]
  const elsewhere = follow({ prefix: "other" })
  await write(0, 3)
  expect(all.map(({ values }) => values)).toEqual([range(0, 3), range(0, 3), range(0, 3)])
  expect([openFeeds(), elsewhere.values]).toEqual([2, []])
  all[0].stop()
  await write(3, 4)
  expect(all[2].values).toEqual(range(0, 4))
  for (const one of [...all, elsewhere]) one.stop()
  await settle()
  expect(openFeeds()).toBe(0)
})

test("a watch that joins gets only the changes after its start, also if the feed is behind", async () => {
  const gate = Promise.withResolvers()
  const slow = follow({}, () => gate.promise)
  await write(0, 1)
  await write(1, 3)
  const late = follow()
  await write(3, 5)
  expect([late.values, openFeeds()]).toEqual([range(3, 5), 1])
  gate.resolve()
  await settle()
  expect(slow.values).toEqual(range(0, 5))
})

test("a watch that resumes at an old revision catches up alone, and then shares the feed", async () => {
  const since = await now()
  const first = follow()
  await write(0, 3)
  const resumed = follow({ since })
  await write(3, 5)
  expect([first.values, resumed.values, openFeeds()]).toEqual([range(0, 5), range(0, 5), 1])
})

test("a reader that falls behind delays no other one, and continues without a gap", async () => {
  const gate = Promise.withResolvers()
  const [slow, fast] = [follow({}, () => gate.promise), follow()]
  await write(0, 1)
  for (let i = 1; i < 60; i++) await write(i, i + 1)
  expect([slow.values, fast.values]).toEqual([["0"], range(0, 60)])
  // The slow reader has left the feed, which is what bounds its backlog.
  fast.stop()
  await settle()
  expect(openFeeds()).toBe(0)
  gate.resolve()
  await write(60, 62)
  expect(slow.values).toEqual(range(0, 62))
})

test("a slow reader loses nothing when a watch that was behind it overtakes it", async () => {
  const since = await now()
  await write(0, 1)
  const gate = Promise.withResolvers()
  const slow = follow({}, () => gate.promise)
  await write(1, 2)
  await write(2, 4)
  const resumed = follow({ since })
  await settle()
  expect([slow.values, resumed.values, openFeeds()]).toEqual([["1"], range(0, 4), 1])
  gate.resolve()
  await write(4, 5)
  expect([slow.values, resumed.values]).toEqual([range(1, 5), range(0, 5)])
})

test("a reader that has left the feed keeps its changes from being deleted", async () => {
  await world.close()
  world = await virtualStore({ watchBytesMax: 2_000, historyMs: 5_000 })
  const gate = Promise.withResolvers()
  const slow = follow({}, () => gate.promise)
  follow()
  for (let i = 0; i < 30; i++) await write(i, i + 1)
  await settle(120_000)
  gate.resolve()
  await settle(1_000)
  expect([slow.error, slow.values]).toEqual([undefined, range(0, 30)])
})

test("too-old fails only the watch whose changes were deleted", async () => {
  const since = await now()
  await write(0, 2)
  await world.store.collectGarbage({ historyMs: 0 })
  const current = await now()
  const [old, fresh] = [follow({ since }), follow({ since: current })]
  await write(2, 4)
  expect([old.error, fresh.error, fresh.values]).toEqual(["too-old", undefined, range(2, 4)])
})

test("values that the feed leaves out, as TiKV's does for long ones, are read for each watch", async () => {
  takes.mockImplementation(function (onReady) {
    const taken = take.call(this, onReady)
    return Array.isArray(taken) ? taken.map((row) => ({ ...row, value: undefined })) : taken
  })
  const all = [follow(), follow()]
  await write(0, 3)
  expect(all.map(({ values }) => values)).toEqual([range(0, 3), range(0, 3)])
})

test("close fails all watches of a feed", async () => {
  const all = [follow(), follow()]
  await write(0, 1)
  await world.store.close()
  await settle()
  expect(all.map(({ error }) => error)).toEqual(["closed", "closed"])
})
