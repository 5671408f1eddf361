/** The memtable stack. The test decides when a flush ends, and whether there is room for writes. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { EngineError } from "../../src/EngineError.ts"
import { LayeredView } from "../../src/table/LayeredView.ts"
import { MemTable } from "../../src/table/MemTable.ts"
import { MemTableStack } from "../../src/table/MemTableStack.ts"
import { BlockPool } from "../../src/table/ValueBlocks.ts"
import { Writes } from "../../src/table/Writes.ts"
import { WriteBatch } from "../../src/WriteBatch.ts"

const fullBytes = 1024 * 1024
const bytes = (text) => new TextEncoder().encode(text)
const put = (key, value) => new WriteBatch().put("default", bytes(key), bytes(value)).takeOps()

class Stack extends MemTableStack {
  room = true
  /** Ends the flush that was started last. */
  endFlush

  constructor(pool = new BlockPool(fullBytes)) {
    super(pool, [new MemTable(new Writes(pool))], fullBytes)
  }
  startFlush(_frozen, onEnd) {
    this.endFlush = onEnd
  }
  successorOf(_frozen, writes) {
    return { memtable: new MemTable(writes), fullBytes }
  }
  hasRoom() {
    return this.room
  }
  onWritten() {}
}

test("a snapshot after a flush reads the file, and not the memory of the dropped memtable", () => {
  const stack = new Stack()
  stack.write(put("a", "in the memtable"))
  stack.flush()
  stack.snapshot().release()
  stack.endFlush(undefined)
  const { states } = stack.snapshot()
  expect(states.length).toBe(1)
  const view = new LayeredView(() => states, { get: () => bytes("in the file") })
  expect(view.get("default", bytes("a"))).toEqual(bytes("in the file"))
})

test("if a resumed caller repeats a failed flush, the other waiting writes wait for the new result", async () => {
  const stack = new Stack()
  stack.write(put("a", "1"))
  stack.flush()
  stack.room = false
  stack.admit(() => {
    stack.room = false
    stack.flush()
    return Effect.void
  })
  const second = stack.admit(() => Effect.sync(() => stack.write(put("b", "2"))))
  stack.room = true
  stack.endFlush(Effect.fail(new EngineError({ reason: "disk-full", message: "no space" })))
  expect(stack.isFlushing).toBe(true)
  stack.room = true
  stack.endFlush(undefined)
  await Effect.runPromise(second)
  expect(stack.active.keys).toBe(1)
})

test("a failed flush rejects the writes that wait for room, and only such a write or a caller repeats it", async () => {
  const stack = new Stack()
  const error = new EngineError({ reason: "disk-full", message: "no space" })
  stack.write(put("a", "1"))
  const flushed = stack.flush()
  stack.room = false
  const waiting = stack.admit(() => Effect.void)
  stack.endFlush(Effect.fail(error))
  for (const result of [flushed, waiting]) expect(Effect.runSync(Effect.flip(result))).toBe(error)
  stack.room = true
  stack.write(put("b", "2"))
  expect(stack.isFlushing).toBe(false)
  stack.room = false
  const next = stack.admit(() => Effect.void)
  expect(stack.isFlushing).toBe(true)
  stack.room = true
  stack.endFlush(undefined)
  await Effect.runPromise(next)
  expect(stack.frozen).toBeUndefined()
})
