/** Snapshots on links with little bandwidth. */

import type { SimStore } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"

const { Learner } = metapb.PeerRole

const bytesPerSecond = 10_000
const value = "x".repeat(5_000)
/**
 * The store options. Long ticks make the runs cheaper. A chunk is so large that its transfer takes longer than the
 * snapshot timeout.
 */
const store = {
  raftTickMs: 50,
  leaseMs: 400,
  logGcIntervalMs: 200,
  regionHeartbeatIntervalMs: 500,
  snapshotTimeoutMs: 1_000,
  snapshotChunkBytes: 20_000
}

/**
 * Writes enough data that its snapshot takes at least `seconds` over the slow link. The keys begin at `${prefix}00`.
 */
const fillFor = (s: Steps, prefix: string, seconds: number): void =>
  s.fill(prefix, (seconds * bytesPerSecond) / value.length, value.length)
const narrow = (s: Steps, from: SimStore, to: SimStore): void =>
  s.cluster.network.limitBandwidth(from.host, to.host, bytesPerSecond)
const failures = (s: Steps): Array<string> =>
  s.events.flatMap(({ event }) => (event.type === "SnapshotSent" && !event.ok ? [event.reason ?? ""] : []))
const lastOperator = (s: Steps, regionId: number) =>
  s.scheduler("the operator", (service) => service.getOperator(regionId))
const isSpooled = ({ running }: SimStore): boolean =>
  running!.handle.outgoing.size > 0 && running!.engine.stats().openSnapshots === 0

export const slowLinks: Scenarios = {
  "slow-link/snapshot-finishes": {
    what: "a slow snapshot and its operator outlast their timeouts, and the sender releases its engine snapshot",
    options: { stores: 4, store, scheduler: { regionOperatorTimeoutMs: 3_000 } },
    plot: (s, { store: leader, region, spares: [spare] }) => {
      fillFor(s, "w", 14)
      narrow(s, leader, spare)
      const made = s.countOf("SnapshotGenerated")
      s.operator({ kind: "add-learner", regionId: region.id, storeId: spare.storeId })
      s.forMs(11_000)
      s.assert(isSpooled(leader), "the transfer has ended, or still holds its engine snapshot")
      s.put("w27", "later")
      s.holds(spare, "w27", "later", 20_000)
      for (const key of ["w00", "w13", "w26"]) s.holds(spare, key, value)
      s.assert(s.countOf("SnapshotGenerated") === made + 1, `more than one snapshot was needed: ${failures(s)}`)
      s.forMs(500)
      const operator = lastOperator(s, region.id)
      s.assert(operator?.state === "success", `the operator has ended with ${operator?.state}: ${operator?.reason}`)
    }
  },

  "slow-link/sender-crashes": {
    what: "a store that crashes during a slow snapshot deletes the spooled chunks when it starts",
    options: { stores: 4, store },
    plot: (s, { store: leader, spares: [spare] }) => {
      fillFor(s, "w", 14)
      narrow(s, leader, spare)
      s.addPeer("w00", spare, Learner)
      s.until("the snapshot is spooled", () => s.world.nowMs > 10_000 && isSpooled(leader), 12_000)
      s.kill(leader, false)
      s.start(leader)
      s.heal()
      // The end of the run checks that no store keeps any chunks.
      s.holds(spare, "w27", value, 10_000)
    }
  },

  "slow-link/stalled-snapshot": {
    what: "a snapshot that stalls is abandoned after the timeout, and its operator ends with the reason",
    options: { stores: 4, store, scheduler: { regionOperatorTimeoutMs: 3_000 } },
    plot: (s, { store: leader, region, spares: [spare] }) => {
      fillFor(s, "w", 4)
      narrow(s, leader, spare)
      s.operator({ kind: "add-learner", regionId: region.id, storeId: spare.storeId })
      s.forMs(2_000)
      s.hand(({ label }) => (label.startsWith("snapshot.") ? "lose" : "pass"))
      s.forMs(900)
      s.assert(failures(s).length === 0, `the snapshot was abandoned before its timeout: ${failures(s)}`)
      s.forMs(300)
      const reason = "no bytes were transferred for 1 s"
      s.assert(failures(s)[0]?.includes(reason) === true, `the sender's reasons: ${failures(s)}`)
      const refusals = s.countOf("SnapshotRefused", (event) => "reason" in event && `${event.reason}`.includes(reason))
      s.assert(refusals === 1, `the receiver has reported the stall ${refusals} times`)
      s.forMs(3_000)
      const operator = lastOperator(s, region.id)
      s.assert(
        operator?.state === "timeout" && operator.reason.includes(reason),
        `the operator is in state ${operator?.state}: ${operator?.reason}`
      )
      s.hand(undefined)
      s.holds(spare, "w07", value, 15_000)
    }
  },

  "slow-link/slower-than-the-writes": {
    what: "a leader reports a link that is slower than the writes, bounds its log, and retries less and less often",
    options: { stores: 4, store: { ...store, logGcBytesLimit: 20_000 }, scheduler: { regionOperatorTimeoutMs: 8_000 } },
    plot: (s, { store: leader, region, spares: [spare] }) => {
      fillFor(s, "w", 4)
      narrow(s, leader, spare)
      s.operator({ kind: "add-learner", regionId: region.id, storeId: spare.storeId })
      for (let i = 0; i < 80; i++) {
        s.put("w00", value)
        s.forMs(200)
        const { logBytes } = leader.running!.handle.peers.get(region.id)!
        s.assert(logBytes < 60_000, `the log has ${logBytes} bytes`)
      }
      const reason = `the link to store ${spare.storeId} is slower than the writes`
      const reasons = failures(s)
      s.assert(reasons.length > 0 && reasons.every((one) => one.includes(reason)), `the reasons: ${reasons}`)
      // Without a backoff there would be about nine attempts.
      s.assert(reasons.length <= 4, `${reasons.length} attempts have failed`)
      s.put("w00", "last")
      // The backoff must end early, because the writes have stopped.
      s.holds(spare, "w00", "last", 9_000)
    }
  },

  "slow-link/log-kept-while-catching-up": {
    what: "a peer that needs long for the entries after its snapshot gets no second snapshot",
    options: {
      stores: 4,
      store: { ...store, logGcBytesLimit: 20_000, maxEntriesBytesPerMessage: 1, maxInflightMessages: 1 }
    },
    plot: (s, { store: leader, spares: [spare] }) => {
      fillFor(s, "w", 2)
      s.forMs(1_000)
      narrow(s, leader, spare)
      s.addPeer("w00", spare, Learner)
      s.forMs(500)
      // Grow the log to between one and two times its size limit. The last compaction has left about one more value in
      // the log.
      for (let i = 0; i < 6; i++) s.put(`y0${i}`, value)
      s.holds(spare, "y05", value, 15_000)
      s.assert(failures(s).length === 0, `a snapshot was abandoned: ${failures(s)}`)
      const applied = s.countOf("SnapshotApplied", (_, at) => at === spare)
      s.assert(applied === 1, `${applied} snapshots were needed`)
    }
  },

  "slow-link/other-repairs-continue": {
    what: "snapshots to a store behind a slow link leave a slot for those to other stores",
    options: { stores: 5, store: { ...store, snapshotSendsMax: 2 } },
    plot: (s, { store: leader, spares: [slow, fast] }) => {
      s.split("b", "c")
      for (const prefix of ["a", "b", "c"]) {
        s.transferLeader(prefix, leader)
        fillFor(s, prefix, 4)
      }
      narrow(s, leader, slow)
      for (const key of ["a", "b"]) s.addPeer(key, slow, Learner)
      s.forMs(500)
      s.addPeer("c", fast!, Learner)
      s.holds(fast!, "c07", value, 2_000)
      s.heal()
    }
  }
}
