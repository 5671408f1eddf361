/** A lock that is written and deleted in the same memtable never reaches the files. */
import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { LayeredView } from "../../src/table/LayeredView.ts"
import { lockKeysMax } from "../../src/table/lockKeys.ts"
import { MemTable } from "../../src/table/MemTable.ts"
import { MemTableStack } from "../../src/table/MemTableStack.ts"
import { BlockPool } from "../../src/table/ValueBlocks.ts"
import { deleted, Writes } from "../../src/table/Writes.ts"
import { WriteBatch } from "../../src/WriteBatch.ts"

const bytes = (text) => new TextEncoder().encode(text)
const text = (value) => new TextDecoder().decode(value)
const nothing = new Uint8Array(0)
const keysFrom = (from, count) => Array.from({ length: count }, (_, i) => `k${String(from + i).padStart(6, "0")}`)

const viewOf = (states, file) =>
  new LayeredView(states, {
    get: (_, key) => (file.has(text(key)) ? bytes(file.get(text(key))) : undefined),
    scan: (_, __, visit) => void [...file.keys()].sort().every((key) => visit(bytes(key), bytes(file.get(key)), true))
  })
const contentOf = (view) => {
  const rows = []
  view.scan(
    "lock",
    { start: nothing, end: nothing, limit: 1e9 },
    (key, value) => void rows.push([text(key), text(value)])
  )
  return rows
}

/** Its file has only locks, and a flush ends when the test says so. */
class Stack extends MemTableStack {
  file = new Map()
  flushedOps = 0
  endFlush = () => {}
  view = viewOf(() => this.states, this.file)

  constructor(pool = new BlockPool(0)) {
    super(pool, [new MemTable(new Writes(pool))], Number.POSITIVE_INFINITY)
  }
  startFlush(frozen, onEnd) {
    this.endFlush = () => {
      this.endFlush = () => {}
      const all = { start: nothing, end: undefined, reverse: false }
      for (const cursor = frozen.families.lock.cursor(all); cursor.key !== undefined; cursor.next()) {
        this.flushedOps++
        if (cursor.value() === deleted) this.file.delete(text(cursor.key))
        else this.file.set(text(cursor.key), text(cursor.value()))
      }
      onEnd(undefined)
    }
  }
  successorOf(_frozen, writes) {
    return { memtable: new MemTable(writes), fullBytes: Number.POSITIVE_INFINITY }
  }
  hasRoom() {
    return true
  }
  onWritten() {}
  latest() {
    return this.view
  }
  change(keys, value) {
    const batch = new WriteBatch()
    for (const key of keys)
      value === undefined ? batch.delete("lock", bytes(key)) : batch.put("lock", bytes(key), bytes(value))
    this.write(batch.takeOps())
  }
  flushNow() {
    this.flush()
    this.endFlush()
  }
}

test("ended locks are not flushed, and count with a part of their memory", () => {
  const stack = new Stack()
  for (let from = 0; from < 20_000; from += 2_000) {
    stack.change(keysFrom(from, 2_000), "v".repeat(100))
    stack.change(keysFrom(from, 2_000), undefined)
  }
  expect(stack.active.families.lock.sorted.count).toBe(0)
  expect(stack.active.keys).toBe(20_000)
  expect(stack.bytes).toBe((20_000 * (2 * (32 + 7) + 100)) / 4)
  stack.flushNow()
  expect(stack.flushedOps).toBe(0)
})

test.each([1, lockKeysMax + 1])(
  "%d locks of the file are deleted there, also after they were written again",
  (count) => {
    const stack = new Stack()
    stack.change(keysFrom(0, count), "old")
    stack.flushNow()
    stack.change(keysFrom(0, count + 2_000), "new")
    stack.change(keysFrom(0, count + 2_000), undefined)
    expect(contentOf(stack.view)).toEqual([])
    stack.flushNow()
    expect(stack.file.size).toBe(0)
  }
)

test("a deleted range still hides the locks of the file after ended locks were freed", () => {
  const stack = new Stack()
  stack.change(["a"], "old")
  stack.flushNow()
  stack.write(new WriteBatch().deleteRange("lock", bytes("a"), bytes("b")).takeOps())
  stack.change(keysFrom(0, 2_000), "new")
  stack.change(keysFrom(0, 2_000), undefined)
  expect(stack.active.families.lock.sorted.count).toBe(0)
  expect(stack.view.get("lock", bytes("a"))).toBeUndefined()
})

test("the latest state and each snapshot agree with a map, through flushes and freed memory", async () => {
  const keys = fc.record({ from: fc.nat(1_500), count: fc.constantFrom(1, 30, 1_200, 2_700) })
  const step = fc.oneof(
    { weight: 3, arbitrary: fc.record({ keys, isPut: fc.boolean() }) },
    { weight: 2, arbitrary: fc.constantFrom("freeze", "flushed", "snapshot") }
  )
  const property = fc.property(fc.array(step, { minLength: 10, maxLength: 16 }), (steps) => {
    const stack = new Stack()
    const model = new Map()
    const views = [[stack.view, model]]
    for (const [i, one] of steps.entries()) {
      if (one === "freeze") stack.flush()
      else if (one === "flushed") stack.endFlush()
      else if (one === "snapshot") {
        const { states } = stack.snapshot()
        views.push([viewOf(() => states, new Map(stack.file)), new Map(model)])
      } else {
        const changed = keysFrom(one.keys.from, one.keys.count)
        stack.change(changed, one.isPut ? `v${i}` : undefined)
        for (const key of changed) one.isPut ? model.set(key, `v${i}`) : model.delete(key)
      }
    }
    for (const [view, expected] of views) {
      expect(contentOf(view).join()).toBe([...expected].sort().join())
      const some = keysFrom(0, 4_200).filter((_, i) => i % 7 === 0)
      const found = some.map((key) => view.get("lock", bytes(key)))
      expect(found.map((value) => value && text(value))).toEqual(some.map((key) => expected.get(key)))
    }
  })
  await fc.assert(property, { numRuns: ciOrHunt(8, 30) })
})
