/** A feed stays proven while the leadership moves faster than initial scans end: docs/internals/feed-history.md. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { Trace, World } from "@reefkv/sim"
import { Effect } from "effect"
import { FeedStream } from "../../packages/storage/src/feed/FeedStream.ts"
import { InitialScans } from "../../packages/storage/src/feed/InitialScans.ts"
import { Run } from "../sim/src/Run.ts"
import { FeedFollower } from "../sim/src/workloads/FeedFollower.ts"
import { calmOptions } from "../sim/src/workloads/scenarios/calm.ts"
import { Steps } from "../sim/src/workloads/scenarios/steps.ts"
import { Transacting, writeAll } from "../sim/src/workloads/scenarios/transactions/transacting.ts"

// Fixed seed: the plot decides the order of all events that matter.
const seed = 1

afterEach(() => mock.restore())

test.each(["runs", "waits for other scans"])(
  "a feed keeps its history if the leader changes while its scan %s",
  (how) => {
    const world = new World({ seed, trace: new Trace(10), preemption: 0, budget: 2_000_000 })
    const run = new Run(world, calmOptions(seed, { stores: 3 }))
    run.start()
    const s = new Steps(run)
    s.haltScheduling(true)
    const t = new Transacting(s)
    const write = (key: string) => t.do("a write", (client) => client.transaction(writeAll([key])))
    write("a")
    const [first, second, third] = s.stores
    s.transferLeader("a", first)
    const follower = new FeedFollower(run, "follower")
    follower.catchUp()

    const { start } = InitialScans.prototype
    const busy = new Set<InitialScans>()
    const delay =
      how === "runs"
        ? spyOn(FeedStream.prototype, "initialized").mockImplementation(() => {})
        : spyOn(InitialScans.prototype, "start").mockImplementation(function (...args) {
            if (!busy.has(this)) Effect.runSync(this.scans.take(8))
            busy.add(this)
            start.apply(this, args)
          })
    s.transferLeader("a", second)
    s.forMs(1_000)
    write("b")
    expect(delay).toHaveBeenCalled()
    delay.mockRestore()
    s.transferLeader("a", third)
    for (const { scans } of busy) Effect.runSync(scans.releaseAll)
    follower.catchUp()
    s.restart(first)
    s.until("the feed has noticed the restart", () => follower.feed.wasInterrupted())
    follower.catchUp()
    expect(follower.feed.hasLostStore()).toBe(false)
  }
)
