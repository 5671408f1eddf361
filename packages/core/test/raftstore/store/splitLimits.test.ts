import { expect, test } from "bun:test"
import { Effect } from "effect"
import type { SchedulerClientService } from "../../../src/raftstore/contract/SchedulerClient.ts"
import { startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { bytes } from "../support/values.ts"

const splitAt = (keys: ReadonlyArray<string>) => ({ type: "split", splitKeys: keys.map(bytes) }) as const
const manyKeys = (length: number) => Array.from({ length }, (_, i) => `k${10_000 + i}`)

test("a split at 2,048 keys requests its ids in parts that a scheduler of 0.10 accepts, and needs all parts", () =>
  runTest(
    Effect.gen(function* () {
      const counts: Array<number> = []
      const scheduler = (client: SchedulerClientService): SchedulerClientService => ({
        ...client,
        askBatchSplit: (region, count) =>
          counts.push(count) === 2
            ? Effect.fail({ _tag: "SchedulerError", reason: "unavailable", message: "away" })
            : client.askBatchSplit(region, count)
      })
      const store = yield* startOneStore({ scheduler })
      expect((yield* store.admin("k", splitAt(manyKeys(2_048))))._tag).toBe("Refused")
      expect(store.router.regions()).toHaveLength(1)
      expect((yield* store.admin("k", splitAt(manyKeys(2_048))))._tag).toBe("AdminDone")
      expect(store.router.regions()).toHaveLength(2_049)
      expect(counts).toEqual([1_000, 1_000, 1_000, 1_000, 48])
    })
  ))

test("a split with too many keys, or too many bytes for a Raft message, is refused", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({})
      expect(yield* store.admin("k", splitAt(manyKeys(2_049)))).toMatchObject({
        message: expect.stringContaining("at most 2048")
      })
      const huge = yield* store.admin("k", { type: "split", splitKeys: [new Uint8Array(61 << 20)] })
      expect(huge._tag).toBe("RaftEntryTooLarge")
      expect(store.router.regions()).toHaveLength(1)
    })
  ))

test("the region's start key is skipped among other keys, and refused alone", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({})
      yield* store.admin("b", splitAt(["b"]))
      expect(yield* store.admin("b", splitAt(["b"]))).toMatchObject({
        message: expect.stringContaining("already starts at the split key")
      })
      expect((yield* store.admin("b", splitAt(["a", "b", "d"])))._tag).toBe("KeyNotInRegion")
      expect(yield* store.admin("b", splitAt(["b", "d", "f"]))).toMatchObject({
        regions: ["b", "d", "f"].map((key) => ({ startKey: bytes(key) }))
      })
    })
  ))
