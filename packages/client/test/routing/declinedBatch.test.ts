import { expect, test } from "bun:test"
import { Effect } from "effect"
import { batchCommand } from "../../src/routing/Command.ts"
import { runBatch } from "../../src/routing/runBatch.ts"

test("a batch ends if its command is declined before any request was built", () => {
  const region = {}
  const items = [{ key: Uint8Array.of(1) }, { key: Uint8Array.of(2) }]
  const runner = { runUntil: () => Effect.succeed({ region, reply: "declined" }) }
  const replies = []
  const onReply = (reply, _, taken) => {
    if (replies.push([reply, taken]) > 1) throw new Error("the declined command was repeated")
  }
  const make = (group) => batchCommand(group, (key) => ({ key }))
  Effect.runSync(
    runBatch(
      { runner, cache: { locate: () => region }, stores: {} },
      { items, deadlineMs: 1, make, onReply, shrink: false }
    )
  )
  expect(replies).toEqual([["declined", items]])
})
