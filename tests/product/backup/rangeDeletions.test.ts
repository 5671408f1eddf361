/** Keys that a range deletion has removed must not come back in a restore. rangeDeletions.system.test.ts has the cluster. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { restoreAt } from "@reefkv/backup"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect, Latch } from "effect"
import { inWorld, moment, openStore, startWriter, until, viewOf } from "../writerWorld.ts"

const before = { a: "1", k1: "1", k2: "1" }

/** Deletes the keys that begin with "k". In an embedded store, transactional keys begin with "x" and the keyspace. */
const deleteRange = Effect.fnUntraced(function* ({ embedded }) {
  const { pd, stores } = embedded.parts.at(-1)
  const [{ id }] = yield* pd.allStores(Infinity)
  const [startKey, endKey] = ["k", "l"].map((key) => Buffer.from(`x\0\0\0${key}`))
  const request = kvrpcpb.UnsafeDestroyRangeRequest.create({ startKey, endKey })
  expect((yield* stores.connected(id).call(services.Tikv.methods.UnsafeDestroyRange, request)).error).toBe("")
})

const restored = Effect.fnUntraced(function* (archive, atMs?: number) {
  const target = yield* openStore()
  yield* restoreAt(viewOf(archive), target.endpoint, { at: atMs })
  return yield* target.all
}, Effect.scoped)

test(
  "a range deletion ends the restorable times, and a new base begins the next ones",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    yield* store.write(before)
    const beforeMs = yield* moment
    yield* writer.flush
    yield* moment
    yield* deleteRange(store)
    yield* until("the gap", () => writer.status().state === "base")
    const gapMs = yield* moment
    yield* store.write({ k2: "again" })
    yield* writer.flush
    expect(writer.events.map(({ type }) => type)).toEqual(["base", "gap", "base"])
    expect(writer.events[1].message).toContain("because a client deleted a range of keys")
    expect(yield* restored(archive)).toEqual({ a: "1", k2: "again" })
    expect(yield* restored(archive, beforeMs)).toEqual(before)
    expect((yield* Effect.flip(restored(archive, gapMs))).message).toContain(
      "in a gap of the archive, because a client deleted a range of keys"
    )
  })
)

test(
  "a base that has read the keys before their deletion is given up",
  inWorld(function* ({ archive, store }) {
    yield* store.write(before)
    const latch = Latch.makeUnsafe(false)
    let hasRead = false
    const create = (name, content) => {
      if (!name.endsWith("manifest.json")) return archive.create(name, content)
      hasRead = true
      return Effect.andThen(latch.await, archive.create(name, content))
    }
    const writer = yield* startWriter(store, { ...archive, create })
    yield* until("the base has read all keys", () => hasRead)
    yield* deleteRange(store)
    yield* latch.open
    yield* writer.flush
    expect(writer.status().restorable).toHaveLength(1)
    expect(yield* restored(archive, writer.status().restorable[0].from)).toEqual({ a: "1" })
  })
)

test(
  "a range deletion is noticed if no writer ran at the time, and the store was restarted since",
  inWorld(function* ({ archive }) {
    const directory = mkdtempSync(join(tmpdir(), "reefkv-range-"))
    yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(directory, { recursive: true })))
    const inStore = (work) => Effect.scoped(Effect.flatMap(openStore({ directory }), work))
    const backUp = (store) => Effect.tap(startWriter(store, archive), ({ flush }) => flush)
    yield* inStore((store) => Effect.andThen(store.write(before), backUp(store)))
    yield* inStore(deleteRange)
    expect((yield* inStore(backUp)).events.map(({ type }) => type)).toEqual(["gap", "base"])
    expect(yield* restored(archive)).toEqual({ a: "1" })
    // The deletion causes only one gap.
    expect((yield* inStore(backUp)).events).toEqual([])
  })
)
