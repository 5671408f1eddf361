/** Leases while a hypervisor stops both clocks, so that only the timestamps of requests show the time that has passed. */
import type { SimStore } from "@reefkv/sim"
import { composeTimestamp, TIMESTAMP_MAX } from "@reefkv/wire"
import { freeze } from "../../leases/faults.ts"
import type { TxnProcess } from "../../TxnProcess.ts"
import type { CalmChange, Scenario, Scenarios } from "../calm.ts"
import { bytesOf, type Steps } from "../steps.ts"
import { increment, Transacting } from "../transactions/transacting.ts"
import { hasLease, production } from "./staleRead.ts"

const add = (t: Transacting, process: TxnProcess, key = "k"): number =>
  t.do("an increment", (client) => client.transaction((txn) => increment(txn, key)), process)

const stepScheduler = (s: Steps, ms: number): void => {
  s.cluster.scheduler.host.wallSkewMs += ms
}

/** Asks the store for a read by its lease, at a timestamp that is `aheadMs` in the future. */
const readsAhead = (s: Steps, store: SimStore, aheadMs: number): boolean => {
  const ts = composeTimestamp(Math.floor(s.cluster.scheduler.host.wallMs()) + aheadMs, 0)
  return store.running?.router.readNow(bytesOf("k"), ts) !== undefined
}

export const separate = {
  ...production,
  checksLeases: false,
  storeKinds: ["separate", "separate", "separate"]
} satisfies CalmChange

interface Pause {
  readonly options?: CalmChange
  readonly before?: (s: Steps, leader: SimStore) => void
  /** Runs after each short pause, if the pause comes in short steps. */
  readonly between?: (s: Steps, leader: SimStore) => void
  readonly reachesScheduler?: boolean
}

/** A client increments a key at a leader that has been paused and replaced, after another client has incremented it. */
const pausedLeader = (what: string, { before, between, options = separate, reachesScheduler }: Pause): Scenario => ({
  what,
  options,
  plot: (s, { store: a }) => {
    const t = new Transacting(s)
    const late = t.process({ attemptTimeoutMs: 300 })
    add(t, late)
    s.forMs(500)
    before?.(s, a)
    s.until("the leader has a lease", () => hasLease(a))
    if (reachesScheduler === true) s.isolate(a)
    else s.cutOff(a)
    let wake = freeze(s.world, a.host)
    const isReplaced = () => s.stores.some((one) => one !== a && s.status(one, s.region("k").id)?.role === "leader")
    while (between !== undefined && !isReplaced()) {
      s.forMs(100)
      wake()
      between(s, a)
      wake = freeze(s.world, a.host)
    }
    s.until("another store leads", isReplaced)
    s.assert(add(t, t.process({ attemptTimeoutMs: 300 })) === 1, "the second increment has not read 1")
    wake()
    s.assert(add(t, late) === 2, "an update is lost")
  }
})

/** Returns the share of the reads of 100 transactions that a lease has served. */
const leaseShare = (s: Steps, beside: () => void = () => {}): number => {
  const t = new Transacting(s)
  const process = t.process()
  const [byLease, byIndex] = [s.sumOf("readsByLease"), s.sumOf("readsByIndex")]
  for (let i = 0; i < 100; i++) {
    beside()
    add(t, process, "other")
    s.forMs(120)
  }
  const served = s.sumOf("readsByLease") - byLease
  return served / (served + s.sumOf("readsByIndex") - byIndex)
}

export const timestamps: Scenarios = {
  "lease/both-clocks-stop": pausedLeader("no update is lost at a leader whose clocks have both stood still", {}),

  "lease/short-pauses": pausedLeader("short pauses add up, also if the scheduler answers between them", {
    reachesScheduler: true,
    between: (s, leader) => {
      leader.running?.handle.leaseClock.askScheduler?.()
      s.forMs(8)
    }
  }),

  "lease/pause-after-future-read": pausedLeader("reads in the future do not hide a later pause", {
    before: (s, leader) => {
      s.assert(!readsAhead(s, leader, 3_600_000), "a lease has served a read in the future")
      s.assert(!hasLease(leader), "a timestamp that shows more time has not ended the lease")
      s.forMs(300)
    }
  }),

  "lease/pause-after-scheduler-step": pausedLeader("a step of the scheduler's time does not hide a later pause", {
    before: (s) => {
      stepScheduler(s, 30_000)
      s.assert(leaseShare(s) >= 0.98, "the step has taken the leases away")
    }
  }),

  "lease/pause-after-hibernation": pausedLeader("no update is lost at a leader that is paused as it wakes up", {
    options: { ...separate, store: { ...separate.store, hibernateAfterTicks: 20 } },
    before: (s, leader) => {
      s.forMs(15_000)
      s.assert(!hasLease(leader), "a hibernating leader has a lease")
      s.answerOf(s.askRead(leader, s.region("k"), "k"))
    }
  }),

  "lease/share-of-reads": {
    what: "transactions read by the lease, also beside a client that keeps reading in the future",
    options: production,
    plot: (s, { store: a }) => {
      s.forMs(500)
      s.assert(leaseShare(s) === 1, "a healthy transaction has asked a quorum")
      const newest = () => s.assert(a.running?.router.readNow(bytesOf("k"), TIMESTAMP_MAX) !== undefined, "no lease")
      s.assert(leaseShare(s, newest) === 1, "a read of the newest version has ended a lease")
      const share = leaseShare(s, () => readsAhead(s, a, 30_000))
      s.assert(share >= 0.9, `beside reads in the future, leases have served only ${share} of the reads`)
    }
  }
}
