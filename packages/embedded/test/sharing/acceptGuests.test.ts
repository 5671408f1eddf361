import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Latch } from "effect"
import { TestClock } from "effect/testing"
import { acceptGuests } from "../../src/sharing/owner/acceptGuests.ts"
import { listenOnSocket } from "../../src/sharing/owner/listen.ts"
import { Ownership } from "../../src/sharing/owner/Ownership.ts"

test("an idle owner notices a guest without a timer", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-accept-"))
  const accepted = Latch.makeUnsafe()
  const steps = Effect.gen(function* () {
    yield* acceptGuests(directory, Effect.succeed({ accept: accepted.open }))
    yield* TestClock.adjust("30 seconds")
    writeFileSync(join(directory, ".knock"), "")
    // The time stands still, so only the watch of the directory can end this wait.
    yield* accepted.await
  })
  await Effect.runPromise(steps.pipe(Effect.scoped, Effect.provide(TestClock.layer())))
  rmSync(directory, { recursive: true })
})

test("the sockets of several directories share one exit listener, which removes them", async () => {
  const directories = [1, 2, 3, 4].map(() => mkdtempSync(join(tmpdir(), "reefkv-accept-")))
  const contents = () => directories.flatMap((directory) => readdirSync(directory))
  const before = process.listeners("exit")
  const steps = Effect.gen(function* () {
    for (const directory of directories) yield* listenOnSocket(directory, (socket) => socket.destroy())
    const added = process.listeners("exit").filter((listener) => !before.includes(listener))
    expect([added.length, contents()]).toEqual([1, directories.map(() => ".socket")])
    added[0](0)
    expect(contents()).toEqual([])
  })
  await Effect.runPromise(Effect.scoped(steps))
  expect(process.listeners("exit")).toEqual(before)
  for (const directory of directories) rmSync(directory, { recursive: true })
})

test("the time before the first guest is no outage", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-accept-"))
  mkdirSync(join(directory, "scheduler"))
  let nowMs = 0
  const ownership = new Ownership({ directory, gate: {} }, false, () => nowMs)
  const steps = Effect.gen(function* () {
    nowMs = 3_600_000
    writeFileSync(join(directory, ".knock"), "")
    yield* ownership.start([{}])
    while (ownership.guests === undefined) yield* Effect.yieldNow
    return ownership.outageMs()
  })
  const outageMs = await Effect.runPromise(steps.pipe(Effect.scoped, Effect.provide(TestClock.layer())))
  rmSync(directory, { recursive: true })
  expect(outageMs).toBe(0)
})
