import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { defaultStoreConfig } from "@reefkv/core"
import { defaultSchedulerConfig } from "@reefkv/scheduler"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeEmbeddedClient } from "../../src/clients/embeddedClient.ts"
import { regionScale } from "../../src/host/regionSizes.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-merge-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))

/** Runs `use` on an embedded store, while virtual time passes in steps of `stepMs`. */
const withStore = (options, stepMs, use) =>
  Effect.gen(function* () {
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(TestClock.adjust(stepMs), Effect.yieldNow)))
    return yield* Effect.scoped(Effect.flatMap(makeEmbeddedClient(options), ({ raw }) => use(raw)))
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

const regionsAfter = (client, ms) =>
  Effect.andThen(
    Effect.sleep(ms),
    Effect.map(client.regions(), ({ length }) => length)
  )

test("small regions of an embedded store merge two minutes after their split, with their keys", () =>
  withStore({}, 100, (client) =>
    Effect.gen(function* () {
      for (const key of ["a", "h", "z"]) yield* client.put(key, key)
      yield* client.splitRegions(["g", "t"])
      expect(yield* regionsAfter(client, 100_000)).toBe(3)
      expect(yield* regionsAfter(client, 60_000)).toBe(1)
      expect(yield* client.batchGet(["a", "h", "z"])).toEqual(
        ["a", "h", "z"].map((key) => new TextEncoder().encode(key))
      )
    })
  ))

test("empty regions merge at the next start, and those with keys stay", async () => {
  const directory = join(root, "empty")
  await withStore({ directory }, 1, (client) =>
    Effect.gen(function* () {
      for (const key of ["a", "z"]) yield* client.put(key, key)
      yield* client.splitRegions(["g", "m", "t"])
    })
  )
  expect(await withStore({ directory }, 1, (client) => regionsAfter(client, 500))).toBe(2)
})

test("a client can split again at the key of a merge, and the new regions wait for two minutes again", () =>
  withStore({}, 500, (client) =>
    Effect.gen(function* () {
      for (const key of ["a", "z"]) yield* client.put(key, key)
      yield* client.splitRegions(["g"])
      let seconds = 0
      while ((yield* regionsAfter(client, 1_000)) === 2) expect(++seconds).toBeLessThan(200)
      yield* client.splitRegions(["g"])
      expect(yield* regionsAfter(client, 100_000)).toBe(2)
    })
  ))

test("regions merge if the result is no larger than the regions that a split makes", async () => {
  const { regionSplitKeys } = defaultStoreConfig
  Object.assign(defaultStoreConfig, { regionSplitKeys: 10 / regionScale.factor })
  try {
    const regions = await withStore({}, 500, (client) =>
      Effect.gen(function* () {
        yield* client.splitRegions(["g", "t"])
        for (const key of "abcdefhitvwxyz") yield* client.put(key, key)
        yield* Effect.sleep(200_000)
        return (yield* client.regions()).length
      })
    )
    // Six and two keys fit into one region. Six more keys do not.
    expect(regions).toBe(2)
  } finally {
    Object.assign(defaultStoreConfig, { regionSplitKeys })
  }
})

test("regions that a cluster would keep apart merge too, because commits within one are cheaper", async () => {
  const { maxMergeRegionKeys } = defaultSchedulerConfig
  Object.assign(defaultSchedulerConfig, { maxMergeRegionKeys: 3 })
  try {
    const regions = await withStore({}, 500, (client) =>
      Effect.gen(function* () {
        yield* client.splitRegions(["g", "t"])
        for (const key of "ahijklmtvwxyz") yield* client.put(key, key)
        return yield* regionsAfter(client, 200_000)
      })
    )
    // The regions have one, six and six keys.
    expect(regions).toBe(1)
  } finally {
    Object.assign(defaultSchedulerConfig, { maxMergeRegionKeys })
  }
})
