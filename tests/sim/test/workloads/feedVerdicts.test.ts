/** What feeds are told after restarts, and after a return to an older copy: docs/internals/feed-history.md. */

import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { needsKnownHistory } from "@reefkv/client"
import { Trace, World } from "@reefkv/sim"
import { Effect, Stream } from "effect"
import { segmentsMax } from "../../../../packages/core/src/raftstore/disk/lineage.ts"
import { InitialScans } from "../../../../packages/storage/src/feed/InitialScans.ts"
import { Run } from "../../src/Run.ts"
import { FeedFollower } from "../../src/workloads/FeedFollower.ts"
import { calmOptions } from "../../src/workloads/scenarios/calm.ts"
import { Merging } from "../../src/workloads/scenarios/merge/merging.ts"
import { Steps } from "../../src/workloads/scenarios/steps.ts"
import { Transacting, writeAll } from "../../src/workloads/scenarios/transactions/transacting.ts"

// Fixed seed: the plots decide the order of all events that matter.
const seed = 1

afterEach(() => mock.restore())

const start = (stores: number) => {
  const options = calmOptions(seed, { stores, store: { logGcThreshold: 2, logGcCountLimit: 5 } })
  const run = new Run(new World({ seed, trace: new Trace(10), preemption: 0, budget: 2_000_000 }), options)
  const { cluster } = run
  // An older copy breaks the rules of Raft that the checkers enforce.
  cluster.checkers.length = 0
  run.start()
  const s = new Steps(run)
  s.haltScheduling(true)
  const t = new Transacting(s)
  const write = (...keys: Array<string>) => {
    const process = t.process()
    for (const key of keys) t.do("a write", (client) => client.transaction(writeAll([key])), process)
    process.kill()
  }
  write("a", "z")
  const follower = new FeedFollower(run, "follower", { watchBytesMax: 1_000 })
  // The watch of a live query, a consumer or a lock.
  const rereading = { code: undefined }
  follower.process.run(
    "a watch that needs a known history",
    (client) => Stream.runDrain(client.watch({ [needsKnownHistory]: true })),
    ({ failure }) => {
      rereading.code = failure?.code
    }
  )
  follower.catchUp()
  return {
    rereading,
    s,
    t,
    write,
    follower,
    /** The feeds read all commits, and then notice nothing until `act` has returned. */
    unseen: (act: () => void) => {
      follower.catchUp()
      follower.process.host.pause()
      act()
      follower.process.host.resume()
    },
    /** Copies all disks in the middle of a term. The result starts the cluster from these copies. */
    copy: () => {
      const all = [...cluster.scheduler.processes, ...cluster.stores]
      const copies = all.map(({ disk }) => disk.disk.fork())
      return () => {
        for (const one of all) one.kill(false)
        for (const [i, { disk }] of all.entries()) disk.putBack(copies[i])
        for (const one of all) one.start()
        s.leader("a")
      }
    },
    verdict: () => {
      follower.catchUp()
      expect(follower.feed.wasInterrupted()).toBe(true)
      const isUnknown = follower.feed.hasLostStore()
      expect(follower.feed.unknownHistories() > 0).toBe(isUnknown)
      return isUnknown ? "unknown" : "kept"
    },
    expectLoss: () => {
      const copies = [follower.watched, follower.fed]
      s.until("both feeds fail", () => copies.every(({ failure }) => failure !== undefined))
      for (const { failure } of copies) expect(failure).toMatchObject({ reason: "too-old", code: "history-restored" })
    }
  }
}

test("a rolling restart keeps the history of regions that have split, merged and compacted their logs", () => {
  const { s, t, write, follower, verdict } = start(3)
  t.split("m")
  follower.catchUp()
  new Merging(s, "z", "!").complete()
  follower.catchUp()
  t.split("k")
  for (const store of s.stores) {
    write(..."abcxyz")
    s.restart(store)
  }
  expect(s.leader("a").status.truncatedIndex).toBeGreaterThan(5)
  expect(verdict()).toBe("kept")
})

test("a store that got a split's child by a snapshot proves a position of the parent", () => {
  const { s, t, unseen, verdict } = start(4)
  const [spare] = s.scene().spares
  unseen(() => {
    t.split("m")
    s.addCaughtUp("a", spare)
    s.restartAll()
    s.transferLeader("a", spare)
  })
  expect(verdict()).toBe("kept")
})

test("a position that is older than the lineage is unknown, and fails no plain watch", () => {
  const { s, rereading, unseen, write, verdict } = start(1)
  unseen(() => {
    for (let i = 0; i < segmentsMax; i++) {
      s.restartAll()
      write("a")
    }
  })
  expect([verdict(), rereading.code]).toEqual(["unknown", "history-restored"])
})

test.each([
  ["in the same term", 0],
  ["in a term that the copy repeats", 1],
  ["in a term that the copy does not reach", 3]
])("an older copy with a longer log has lost a commit %s", (_, restarts) => {
  const { s, copy, expectLoss, unseen, write } = start(1)
  const goBack = copy()
  for (let i = 0; i < restarts; i++) {
    s.restartAll()
    s.leader("a")
  }
  write("lost")
  unseen(() => {
    goBack()
    write(..."bcdefghijk")
    s.restartAll()
  })
  expectLoss()
})

test.each([
  ["and restarts", true],
  ["and keeps running", false]
])("a copy that commits below the feed's checkpoint %s is unknown", (_, restarts) => {
  const { s, t, copy, follower, rereading, unseen, write } = start(1)
  // The copy runs first, but the feed returns with the checkpoint that the original would have reached meanwhile.
  unseen(() => {
    copy()()
    write("hidden")
    const checkpoint = t.do("a timestamp", (client) => client.snapshot().timestamp)
    const { attach } = InitialScans.prototype
    spyOn(InitialScans.prototype, "attach").mockImplementation(function (registration) {
      return attach.call(this, Object.assign(registration, { sinceTs: checkpoint }))
    })
    if (restarts) s.restartAll()
  })
  s.until("the feed is in doubt", () => follower.feed.hasLostStore())
  s.until("the live query reads again", () => rereading.code === "history-restored")
  expect([follower.watched.failure, follower.fed.failure]).toEqual([undefined, undefined])
})

test("a restarted store that has committed only above the feed's checkpoint has kept its history", () => {
  const { s, rereading, unseen, verdict, write } = start(1)
  unseen(() => {
    s.restartAll()
    write("b")
  })
  expect([verdict(), rereading.code]).toEqual(["kept", undefined])
})

test("an older copy from before a split has lost the commits of the child", () => {
  const { t, copy, expectLoss, unseen, write } = start(3)
  const goBack = copy()
  t.split("m")
  write("lost")
  unseen(goBack)
  expectLoss()
})

test("a slow reader that was parked during the loss fails too", () => {
  const { s, copy, expectLoss, follower, unseen, write } = start(1)
  let [isStuck, result] = [true, undefined]
  const read = Effect.fnUntraced(function* () {
    while (isStuck) yield* Effect.sleep(100)
  })
  follower.process.run(
    "a slow watch",
    (client) => Stream.runForEach(client.watch(), read),
    (ended) => {
      result = ended
    }
  )
  s.forMs(100)
  const goBack = copy()
  write(..."bcdefghijklmnopq")
  unseen(goBack)
  expectLoss()
  isStuck = false
  s.until("the slow watch ends", () => result !== undefined)
  expect(result.failure.code).toBe("history-restored")
})
