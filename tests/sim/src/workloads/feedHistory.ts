/**
 * Tests change feeds in a cluster that loses no commit (docs/internals/feed-history.md). Stores are killed and lose power, while
 * regions split, merge and compact their logs. No feed may fail with a report of lost history, and no feed may miss a
 * change.
 */
import { Rng } from "@reefkv/sim"
import type { Workload } from "../Workload.ts"
import { FeedFollower } from "./FeedFollower.ts"
import type { RunOptions } from "./options.ts"
import { calmOptions } from "./scenarios/calm.ts"
import { trouble } from "./trouble.ts"
import { Writer } from "./watch.ts"

const draw = (seed: number): RunOptions => {
  const rng = new Rng(`feed history options ${seed}`)
  const store = {
    raftTickMs: 30,
    heartbeatTicks: 3,
    regionHeartbeatIntervalMs: 1_000,
    storeHeartbeatIntervalMs: 500,
    logGcIntervalMs: 200,
    splitCheckIntervalMs: 200,
    regionSplitBytes: 500,
    regionMaxBytes: 700,
    logGcThreshold: 3,
    logGcCountLimit: 10,
    snapshotChunkBytes: 4_096,
    hibernateAfterTicks: rng.pick([0, 10])
  }
  const scheduler = { patrolIntervalMs: 100, tsoSaveIntervalMs: 1_000, storeDisconnectedMs: 2_000 }
  return {
    ...calmOptions(seed, { stores: rng.pick([1, 3, 3]), keys: 4, thinkMs: 100, store, scheduler }),
    preemption: 0,
    clients: 1,
    troubleMs: 2_500,
    faults: [
      ["kill", 2],
      ["killAtWrite", 1],
      ["powerOff", 0.5],
      ["restart", 1]
    ],
    faultEveryMs: 700,
    admin: [["transferLeader", 2]],
    adminEveryMs: 500,
    mergeEveryMs: 300
  }
}

export const feedHistory: Workload = {
  name: "feed-history",
  what: "feeds that return their log positions after kills, power losses, splits and merges, and must not fail",
  options: draw,
  play: (run) => {
    run.start()
    const follower = new FeedFollower(run, "follower", { watchBytesMax: run.rng.pick([1_000, 100_000]) })
    follower.catchUp()
    const writers = Array.from({ length: run.options.clients }, (_, i) => new Writer(run, `c${i + 1}`))
    trouble(run, { acting: (i) => writers[i - 1]! })
    run.nemesis.calm()
    run.until("all writers are idle", () => (writers.every(({ isIdle }) => isIdle) ? undefined : "one is busy"))
    follower.catchUp()
    if (follower.feed?.wasInterrupted()) run.count(follower.feed.hasLostStore() ? "feedsInDoubt" : "feedsKept")
    follower.process.kill()
  }
}
