import { expect, test } from "bun:test"
import { conflictAt } from "../../../src/txn/contract/txnErrors.ts"
import { RerunQueue } from "../../../src/txn/retries/RerunQueue.ts"
import { bytes, itemsOf, keysOf } from "../scriptedStores.ts"

test("a key is free again after its last rerun has left, while other reruns remain", () => {
  const queue = new RerunQueue()
  const position = queue.enter(keysOf("ab"))
  queue.enter(keysOf("bc"))
  expect(queue.claimedOf(itemsOf("xab"))).toEqual(bytes("a"))
  queue.leave(position, keysOf("ab"))
  expect(queue.claimedOf(itemsOf("xab"))).toEqual(bytes("b"))
})

test("nothing is remembered about a key without a rerun", () => {
  const [queue, key] = [new RerunQueue(), bytes("a")]
  queue.setShared(key, true)
  const conflict = () => queue.conflictAt(key, () => conflictAt(key, "is claimed"))
  expect(queue.isShared(key)).toBe(false)
  expect(conflict()).not.toBe(conflict())
})

test("the last 64 commits count as the client's own", () => {
  const queue = new RerunQueue()
  for (let ts = 1n; ts <= 65n; ts++) queue.onCommit(ts)
  expect([1n, 2n, 65n, 66n].map((ts) => queue.isOwn(ts))).toEqual([false, true, true, false])
})

test("the writes of a key stop after two turns in a row without a write", () => {
  const [queue, keys] = [new RerunQueue(), keysOf("a")]
  queue.enter(keys)
  const calls = [0, 0]
  queue.whenWritesStop(keys, () => calls[0]++)
  queue.whenWritesStop(keys, () => calls[1]++)()
  const callsAfter = (hasWritten: boolean) => queue.onTurnEnded(keys, { hasWritten }) ?? calls.join()
  expect([false, true, false, false].map(callsAfter)).toEqual(["0,0", "0,0", "0,0", "1,0"])
})
