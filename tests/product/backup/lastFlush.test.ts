/** A last flush that fails is reported only if the archive may lack an acknowledged write. */
import { expect, test } from "bun:test"
import { keepDirectoryBackup } from "@reefkv/backup"
import { Effect } from "effect"
import { dayMs, gated, inWorld } from "../writerWorld.ts"

const start = ({ embedded, endpoint }, archive) =>
  keepDirectoryBackup({
    ...{ archive, embedded, connect: Effect.succeed(endpoint), keepMs: dayMs },
    ...{ onReport() {}, onNotice() {}, onFailure() {} }
  })

test.each([
  ["nothing", () => Effect.void, false],
  ["a row", (store) => store.write({ b: "1" }), true],
  ["a raw key", (store) => store.raw.put("r", "1"), true],
  ["a swap", (store) => store.raw.compareAndSwap("r", undefined, "1"), true],
  ["a range deletion", (store) => store.raw.deleteRange({ prefix: "r" }), true],
  ["a deletion of an empty range", (store) => store.raw.deleteRange({ prefix: "s" }), false]
])("the archive is away at the close, and %s was written since the last flush", (_, write, isReported) =>
  inWorld(function* ({ archive, store }) {
    const backup = yield* start(store, archive)
    yield* store.write({ a: "1" })
    yield* store.raw.put("r0", "1")
    expect(yield* backup.flush).toBeUndefined()
    archive.faults.isAway = true
    yield* write(store)
    expect(yield* backup.flush).toContain("away")
    expect(yield* backup.finish).toEqual(isReported ? expect.stringContaining("away") : undefined)
  })()
)

test(
  "an archive that has lost the flushed writes is reported at the close",
  inWorld(function* ({ archive, store }) {
    let isFull = false
    const backup = yield* start(
      store,
      gated(archive, () => isFull)
    )
    yield* store.write({ a: "1" })
    expect(yield* backup.flush).toBeUndefined()
    archive.objects.clear()
    isFull = true
    expect(yield* backup.finish).toBeString()
  })
)
