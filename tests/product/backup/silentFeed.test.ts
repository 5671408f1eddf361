/** A feed that sends nothing, as during the stores' initial scan of a large database. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { gated, inWorld, type Store, startWriter, until } from "../writerWorld.ts"

/** The same store, but its feeds deliver nothing while `scan.isRunning` is true. */
const scanning = (store: Store, scan: { isRunning: boolean; isRegistered: boolean }): Store => {
  const { data } = store.endpoint
  const openCommitFeed: NonNullable<typeof data.openCommitFeed> = (sinceTs, onProgress) =>
    Effect.map(data.openCommitFeed!(sinceTs, onProgress), (feed) => ({
      ...feed,
      isRegistered: () => scan.isRegistered,
      hasReached: (ts) => !scan.isRunning && feed.hasReached(ts),
      take: Effect.suspend(() => (scan.isRunning ? Effect.succeed({ changes: [], untilTs: sinceTs }) : feed.take))
    }))
  return { ...store, endpoint: { ...store.endpoint, data: { ...data, openCommitFeed } } }
}
const stalled = { state: "failing", problem: expect.stringContaining("the stores do not send their commits") }

test(
  "a silent feed is no failure while the first base is being copied, but is one afterwards",
  inWorld(function* ({ archive, store }) {
    yield* store.write({ a: "1" })
    const scan = { isRunning: true, isRegistered: true }
    const slow = gated(archive, (name) => name.endsWith("manifest.json"))
    const writer = yield* startWriter(scanning(store, scan), slow)
    yield* Effect.sleep(45_000)
    expect(writer.status().state).toBe("base")
    yield* slow.latch.open
    yield* Effect.sleep(5_000)
    expect(writer.status()).toMatchObject(stalled)
    scan.isRunning = false
    yield* until("the writer follows", () => writer.status().state === "following")
  })
)

test(
  "a region without a leader is a failure during the first base too",
  inWorld(function* ({ archive, store }) {
    const slow = gated(archive, (name) => name.endsWith("manifest.json"))
    const writer = yield* startWriter(scanning(store, { isRunning: true, isRegistered: false }), slow)
    yield* Effect.sleep(45_000)
    expect(writer.status()).toMatchObject(stalled)
  })
)
