/** The mailbox is bounded and blocks no caller, and the loop takes many messages in one turn. */
import { describe, expect, test } from "bun:test"
import { Effect } from "effect"
import { Mailbox } from "../../../src/raftstore/state/Mailbox.ts"
import { runTest } from "../support/run.ts"

describe("the mailbox", () => {
  test("rejects messages above its bound, and accepts them once the loop has taken the others", () => {
    const box = new Mailbox<string>(4)
    expect([box.offer("a", 2), box.offer("b", 2), box.offer("c", 1)]).toEqual([true, true, false])
    expect(box.takeAll()).toEqual(["a", "b"])
    expect(box.offer("c", 1)).toBe(true)
  })

  test("an empty mailbox accepts a message of any weight", () => {
    const box = new Mailbox<string>(4)
    expect(box.offer("frame of ten", 10)).toBe(true)
    expect(box.offer("more", 1)).toBe(false)
  })

  test("requests of clients leave room for messages of other stores", () => {
    const box = new Mailbox<string>(4)
    for (let i = 0; i < 10; i++) box.offer("client", 1, 0.75)
    expect(box.load).toBe(3)
    expect(box.offer("raft", 1)).toBe(true)
  })

  test("results of the store's own workers are accepted by a full mailbox", () => {
    const box = new Mailbox<string>(1)
    box.offer("a", 1)
    expect(box.put("result")).toBe(true)
    expect(box.takeAll()).toEqual(["a", "result"])
  })

  test("a message with the key of a waiting one is not added", () => {
    const box = new Mailbox<string>(1)
    expect([box.putOnce("tick", "first"), box.putOnce("tick", "second"), box.putOnce("other", "third")]).toEqual([
      true,
      false,
      true
    ])
    expect(box.takeAll()).toEqual(["first", "third"])
    expect(box.putOnce("tick", "fourth")).toBe(true)
  })

  test("a closed mailbox accepts no message, and those inside can be taken", () => {
    const box = new Mailbox<string>(4)
    box.offer("a", 1)
    box.close()
    expect([box.offer("b", 1), box.put("c"), box.isOpen]).toEqual([false, false, false])
    expect(box.takeAll()).toEqual(["a"])
  })

  test("the loop is woken once for many messages, in a later event-loop tick", () =>
    runTest(
      Effect.gen(function* () {
        const box = new Mailbox<string>(100)
        const taken: Array<ReadonlyArray<string>> = []
        yield* Effect.forkScoped(
          Effect.forever(
            Effect.andThen(
              box.awaitMessage,
              Effect.sync(() => void taken.push(box.takeAll()))
            )
          )
        )
        yield* Effect.yieldNow
        box.offer("a", 1)
        box.offer("b", 1)
        expect(taken).toEqual([])
        yield* Effect.yieldNow
        yield* Effect.yieldNow
        expect(taken).toEqual([["a", "b"]])
      })
    ))
})
