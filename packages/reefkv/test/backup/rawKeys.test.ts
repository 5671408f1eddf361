/** The log of a continuous backup has no raw writes, so they must cause a raw copy. */
import { expect, test } from "bun:test"
import { restoreAt } from "@reefkv/backup/internal"
import { Effect, Stream } from "effect"
import { baseFolders, gated, inWorld, namesIn, openStore, startWriter, until, viewOf } from "../writerWorld.ts"

const rawKeysIn = Effect.fnUntraced(function* (archive) {
  const { endpoint, raw } = yield* openStore()
  yield* restoreAt(viewOf(archive), endpoint)
  return (yield* Stream.runCollect(raw.scan())).map(([key, value]) => `${Buffer.from(key)}=${Buffer.from(value)}`)
}, Effect.scoped)

const rawCopies = (archive) => namesIn(archive, "base/").filter((name) => /raw\/\d+\/manifest/.test(name)).length

test(
  "a flush writes a raw copy if raw keys have changed, also while no writer ran, and otherwise writes none",
  inWorld(function* ({ archive, store }) {
    const first = yield* startWriter(store, archive)
    yield* first.flush
    for (const value of ["1", "2"]) {
      yield* store.raw.put("r", value)
      yield* first.flush
      expect(yield* rawKeysIn(archive)).toEqual([`r=${value}`])
    }
    yield* store.write({ a: "1" })
    yield* first.flush
    yield* first.close
    expect([baseFolders(archive), rawCopies(archive)]).toEqual([1, 2])
    expect(namesIn(archive, "base/").filter((name) => name.endsWith(".txn"))).toHaveLength(1)
    yield* store.raw.delete("r")
    yield* (yield* startWriter(store, archive)).flush
    expect(yield* rawKeysIn(archive)).toEqual([])
  })
)

test(
  "raw keys reach the archive within seconds in an empty database, and later within ten minutes",
  inWorld(function* ({ archive, skip, store }) {
    yield* (yield* startWriter(store, archive)).flush
    yield* store.endpoint.records.set("restore", "{}")
    yield* store.raw.put("r", "restored")
    yield* Effect.sleep(60_000)
    expect(rawCopies(archive)).toBe(0)
    yield* store.endpoint.records.set("restore", undefined)
    yield* Effect.sleep(16_000)
    expect(yield* rawKeysIn(archive)).toEqual(["r=restored"])
    yield* store.raw.put("r", "later")
    yield* skip(300_000)
    expect(rawCopies(archive)).toBe(1)
    yield* skip(75_000)
    expect(yield* rawKeysIn(archive)).toEqual(["r=later"])
  })
)

test(
  "a flush does not end before the copy of its raw keys, and the status says so",
  inWorld(function* ({ archive, store }) {
    let isSlow = false
    const slow = gated(archive, (name) => isSlow && name.startsWith("base/"))
    const writer = yield* startWriter(store, slow)
    yield* writer.flush
    isSlow = true
    yield* store.raw.put("r", "1")
    expect(yield* Effect.flip(Effect.timeout(writer.flush, 8_000))).toMatchObject({ _tag: "TimeoutError" })
    expect(writer.status().hasUnsentRawKeys).toBe(true)
    yield* slow.latch.open
    yield* until("the base", () => writer.status().hasUnsentRawKeys === undefined)
  })
)
