import { expect, test } from "bun:test"
import { ReplyMemory } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { keepMemoryTarget } from "../../src/runtime/memoryTarget.ts"

test("garbage is collected above the target, within a share of the CPU time that is smaller without growth, and not in a large heap", () =>
  Effect.gen(function* () {
    const now = { residentBytes: 200e6, objectBytes: 20e6, cpuMs: 0, bufferBytes: 0 }
    const collections = { full: 0, young: 0 }
    yield* keepMemoryTarget(100e6, {
      residentBytes: () => now.residentBytes,
      objectBytes: () => now.objectBytes,
      bufferBytes: () => now.bufferBytes,
      cpuMs: () => now.cpuMs,
      collect: (kind) => {
        collections[kind]++
        now.cpuMs += kind === "full" ? 30 : 2
      }
    })
    const after = (change: Partial<typeof now>) => {
      Object.assign(now, change)
      return Effect.map(TestClock.adjust("1 second"), () => collections)
    }
    expect(yield* after({})).toEqual({ full: 0, young: 0 })
    expect(yield* after({ residentBytes: 280e6 })).toEqual({ full: 1, young: 1 })
    expect(yield* after({ cpuMs: 100 })).toEqual({ full: 1, young: 1 })
    expect(yield* after({ cpuMs: 101, bufferBytes: 40e6 })).toEqual({ full: 1, young: 2 })
    expect(yield* after({ cpuMs: 700 })).toEqual({ full: 2, young: 3 })
    // Without growth, each kind gets an eighth of its share.
    expect(yield* after({ cpuMs: 2_000 })).toEqual({ full: 2, young: 4 })
    expect(yield* after({ cpuMs: 6_000 })).toEqual({ full: 3, young: 5 })
    expect(yield* after({ cpuMs: 90_000, objectBytes: 500e6 })).toEqual({ full: 3, young: 5 })
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))

test("the garbage of large replies is collected before the next one is built, and that of small ones is not", () =>
  Effect.gen(function* () {
    const collections: Array<string> = []
    const replies = new ReplyMemory(32e6, () => {})
    const heap = { residentBytes: () => 300e6, objectBytes: () => 20e6, bufferBytes: () => 0, cpuMs: () => 0 }
    yield* keepMemoryTarget(8e6, { ...heap, collect: (kind) => collections.push(kind) }, replies)
    const account = replies.client("a client", () => {}).account({ progress: () => undefined, cutOff() {} })
    const build = (bytes: number): void => {
      const reservation = account.reserve()
      reservation.take(bytes)
      reservation.release()
    }
    for (let i = 0; i < 100; i++) build(1e6)
    build(50e6)
    expect(collections).toEqual([])
    build(50e6)
    expect(collections).toEqual(["replies"])
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))
