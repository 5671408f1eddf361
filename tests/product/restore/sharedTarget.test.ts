import { expect, test } from "bun:test"
import { join } from "node:path"
import { Effect } from "effect"
import { scratch } from "../salvage/support.ts"
import { openStore } from "../writerWorld.ts"

test("neither the owner nor a guest of a shared directory rules out other writes during a restore", async () => {
  using files = scratch()
  const directory = join(files.root, "db")
  const openTarget = Effect.map(openStore({ directory }), ({ endpoint }) => endpoint)
  const story = Effect.gen(function* () {
    const owner = yield* openTarget
    expect(owner.isOnlyWriter()).toBe(true)
    // The next open then connects like another process.
    globalThis[Symbol.for("reefkv/directories/2")].clear()
    const guest = yield* openTarget
    expect([owner.isOnlyWriter(), guest.isOnlyWriter()]).toEqual([false, false])
  })
  await Effect.runPromise(Effect.scoped(story))
})
