/**
 * Scenarios of the consistency check. The majority of the replicas decides which replica is wrong, and the periodic
 * check must not disturb an idle region.
 */
import { WriteBatch } from "@reefkv/engine"
import type { SimStore } from "@reefkv/sim"
import { metapb, raft_serverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { type CalmChange, keepLog, type Scenario, type Scenarios } from "../calm.ts"
import { bytesOf, peerOn, type Steps } from "../steps.ts"
import { isDamaged, isWholeWithout, victim } from "./replacement.ts"

const intervalMs = 100
const periodic = { consistencyCheckIntervalMs: intervalMs }
const manual = { consistencyCheckIntervalMs: 0 }
/** No client reads this row of the family `write`, so the history of the clients stays linearizable. */
const oddKey = "odd"
const hasOddRow = (store: SimStore): boolean => store.running?.engine.latest.get("write", bytesOf(oddKey)) !== undefined

const isReport = ({ extraMsg }: raft_serverpb.RaftMessage): boolean =>
  extraMsg?.type === raft_serverpb.ExtraMessageType.MsgHashReport

/**
 * Changes a row on one replica while keeping its checksums valid, as a bug or bad memory would. Only a comparison of
 * the replicas can detect this.
 */
const changeSilently = (s: Steps, store: SimStore, value = "odd"): void => {
  s.cluster.replicas.ignored.add(store)
  let isWritten = false
  const write = store.running!.engine.write(new WriteBatch().put("write", bytesOf(oddKey), bytesOf(value)), {
    sync: true
  })
  s.world.after(0, store.host, () => store.host.fork(Effect.map(write, () => (isWritten = true))))
  s.until("the replica is changed", () => isWritten)
}
const check = (s: Steps): void => {
  const { region, store } = s.leader(oddKey)
  s.assert(s.admin(store, region, { type: "consistencyCheck" })._tag === "AdminDone", "the check was refused")
}
const untilReplaced = (s: Steps, peerId: number): void => {
  s.haltScheduling(false)
  s.until("another peer has taken its place", () => isWholeWithout(s, oddKey, peerId), 20_000)
  s.until("no store has the changed row", () => !s.stores.some(hasOddRow))
  s.cluster.replicas.ignored.clear()
}
const noticesOf = (store: SimStore) => store.running?.handle.lastHeartbeat?.health?.notices ?? []
const isAsleep = (s: Steps, regionId: number): boolean =>
  s.stores.every(({ running }) => running?.handle.peers.get(regionId)?.hibernating === true)

const underFaults = (stores: number): Scenario => ({
  what: `under load and faults, only the replica that differs is halted, and it is replaced in a cluster of ${stores} stores`,
  // Keep the log, so that no snapshots are sent. A snapshot from the changed replica would spread the change.
  options: { stores, network: { loss: 0.02, duplication: 0.05 }, store: { ...periodic, ...keepLog } },
  plot: (s, scene) => {
    const store = victim(s, s.rng.pick([scene.store, scene.followers[0]]))
    const load = s.load(2, { thinkMs: 30 })
    changeSilently(s, store)
    s.put("z", "1")
    const haltedPeer = () => store.running?.router.regionByKey(bytesOf(oddKey))
    for (let i = 0; i < 4 && haltedPeer()?.role !== "damaged"; i++) {
      const one = s.rng.pick(s.stores)
      s.rng.pick([
        () => s.powerCycle(one, 50),
        () => s.isolate(one),
        () => s.split(`p${i}`),
        () => s.ask(one, s.region(oddKey), { type: "consistencyCheck" })
      ])()
      s.forMs(s.rng.between(60, 200))
      s.heal()
      s.untilRunning(one)
    }
    s.put("oddly", "1")
    s.until("the replica is halted", () => haltedPeer()?.role === "damaged", 20_000)
    const { peerId, region } = haltedPeer()!
    const others = s.countOf("PeerDamaged", (event) => "regionId" in event && event.regionId !== region.id)
    s.assert(others === 0, "a replica without the changed row was halted")
    untilReplaced(s, peerId)
    load.stop()
  }
})

const hibernating: CalmChange = { store: { consistencyCheckIntervalMs: 1_000, hibernateAfterTicks: 20 } }

export const majority: Scenarios = {
  "majority/under-faults-of-3": underFaults(3),
  "majority/under-faults-of-4": underFaults(4),
  "majority/idle-leader-differs": {
    what: "the leader of a hibernating region is halted and replaced if it differs from both followers",
    options: hibernating,
    plot: (s, { store, region }) => {
      s.put("k", "1")
      s.until("the region hibernates", () => isAsleep(s, region.id))
      changeSilently(s, victim(s, store))
      s.put("k", "2")
      s.until("the leader is halted", () => isDamaged(s, store, region.id))
      untilReplaced(s, peerOn(region, store)!.id)
    }
  },
  "majority/idle-region-is-checked-once": {
    what: "a hibernating region is checked once after a write and once after a restart, without an entry and without waking",
    options: hibernating,
    plot: (s, { store, region: { id }, followers: [follower] }) => {
      const checks = () => s.counter(store, "consistencyChecks")
      s.until("the first check has ended", () => checks() > 0)
      s.put("k", "1")
      s.until("the region hibernates", () => isAsleep(s, id))
      const costs = () => `${s.status(store, id)!.lastIndex} entries, ${s.sumOf("hibernations")} hibernations`
      const [costsBefore, before] = [costs(), checks()]
      s.forMs(4_000)
      s.assert(checks() === before + 1, `${checks() - before} checks after one write`)
      s.assert(isAsleep(s, id) && costs() === costsBefore, `${costs()} instead of ${costsBefore}`)
      s.restart(follower)
      s.until("the restarted replica is compared", () => s.counter(follower, "regionsHashed") > 0)
    }
  },
  "majority/own-entries-are-no-change": {
    what: "without hibernation, the entry of a check does not cause another check",
    options: { store: periodic },
    plot: (s, { store, region: { id } }) => {
      s.put("k", "1")
      s.until("the write is compared", () => {
        const { checked, lastWriteIndex } = s.status(store, id)!
        return (checked?.index ?? 0) > lastWriteIndex
      })
      const { lastIndex } = s.status(store, id)!
      s.forMs(10 * intervalMs)
      s.assert(s.status(store, id)!.lastIndex === lastIndex, "the log has grown")
    }
  },
  "majority/older-store": {
    what: "the periodic check stops while a store does not announce the protocol, as after a downgrade",
    options: { store: periodic },
    plot: (s, { store, followers: [older] }) => {
      s.until("the first check has ended", () => s.counter(store, "consistencyChecks") > 0)
      const downgrade = s.wires.lose(({ probe }, from) => {
        if (from === older && probe !== undefined) probe.hashMethod = 0
        return false
      })
      s.forMs(3 * intervalMs)
      const before = s.sumOf("regionsHashed")
      s.put("k", "1")
      s.forMs(10 * intervalMs)
      s.assert(s.sumOf("regionsHashed") === before, "the region was checked")
      downgrade.end()
      s.until("the region is checked again", () => s.sumOf("regionsHashed") > before)
    }
  },
  "majority/none": {
    what: "three different replicas are reported and keep running; after one is removed, the new majority halts the third",
    options: { store: periodic },
    plot: (s, { store, region, followers: [first, second] }) => {
      const paused = s.wires.lose(isReport)
      changeSilently(s, first, "one")
      changeSilently(s, second, "two")
      s.put("k", "1")
      paused.end()
      check(s)
      s.until("the leader reports it", () => noticesOf(store).length === 1)
      s.assert(s.countOf("ReplicasDiffer") > 0 && s.counter(store, "consistencyChecksUndecided") > 0, "no event")
      s.put("k", "2")
      s.forMs(5 * intervalMs)
      victim(s, second)
      s.removePeer("k", first)
      untilReplaced(s, peerOn(region, second)!.id)
      s.until("the report has ended", () => s.stores.every((one) => noticesOf(one).length === 0))
    }
  },
  "majority/none-beside-older-store": {
    what: "a check without a majority does not wait for a store that has announced an older release",
    options: { store: manual },
    plot: (s, { store, followers: [odd, older] }) => {
      const downgrade = s.wires.lose((message, from) => {
        if (from === older && message.probe !== undefined) message.probe.hashMethod = 0
        return from === older && isReport(message)
      })
      s.forMs(500)
      changeSilently(s, odd)
      check(s)
      s.until("the leader reports it", () => noticesOf(store).length === 1)
      downgrade.end()
      s.forMs(500)
      victim(s, odd)
      const { peerId, region } = s.status(odd, s.region(oddKey).id)!
      check(s)
      s.until("the replica is halted", () => isDamaged(s, odd, region.id))
      untilReplaced(s, peerId)
    }
  },
  "majority/learner-does-not-vote": {
    what: "a leader and a learner with the same wrong data are both halted by the two other voters",
    options: { stores: 4, store: manual },
    plot: (s, { store, region: { id } }) => {
      const [spare] = s.spares(oddKey)
      s.cluster.regions.mayBeDamaged = (storeId) => [store.storeId, spare.storeId].includes(storeId)
      changeSilently(s, store)
      s.cluster.replicas.ignored.add(spare)
      s.addPeer(oddKey, spare, metapb.PeerRole.Learner)
      s.until("the learner has the changed row", () => hasOddRow(spare))
      s.untilReplicated(id)
      check(s)
      s.until("both are halted", () => isDamaged(s, store, id) && isDamaged(s, spare, id))
      untilReplaced(s, s.status(store, id)!.peerId)
    }
  },
  "majority/reports-from-before-a-split": {
    what: "reports that arrive after a split halt no replica, and the next check halts only the half that differs",
    options: { store: manual },
    plot: (s, { followers: [store] }) => {
      changeSilently(s, store)
      const reports = s.wires.hold(isReport)
      check(s)
      s.until("both followers have reported", () => reports.count >= 2)
      s.splitInto("p")
      reports.release()
      s.forMs(500)
      victim(s, store)
      const { id } = s.region(oddKey)
      check(s)
      s.until("the replica is halted", () => isDamaged(s, store, id))
      s.assert(s.countOf("PeerDamaged") === 1, "the other half was halted too")
      untilReplaced(s, s.status(store, id)!.peerId)
    }
  },
  "majority/leader-has-just-started": {
    what: "a leader that has not heard from a follower's store since its own start waits for that hash",
    options: { store: manual },
    plot: (s, { region, followers: [store, late] }) => {
      changeSilently(s, victim(s, store))
      // Drop the messages from `late`, as if it were still in the backoff before reconnecting to the restarted store.
      const unconnected = s.wires.lose((_, from, to) => from === late && to === store)
      s.restart(store)
      s.put("k", "1")
      s.transferLeader(oddKey, store)
      check(s)
      s.forMs(2_000)
      unconnected.end()
      s.until("the leader is halted", () => isDamaged(s, store, region.id))
      untilReplaced(s, peerOn(region, store)!.id)
    }
  },
  "majority/new-leader-finishes": {
    what: "if the reports are lost and the leadership moves, the new leader requests them again and proposes the verdict",
    options: { store: manual },
    plot: (s, { store, region, followers: [next] }) => {
      changeSilently(s, victim(s, store))
      const lost = s.wires.lose(isReport)
      check(s)
      s.until("both reports are lost", () => lost.count >= 2)
      s.transferLeader(oddKey, next)
      lost.end()
      s.until("the former leader is halted", () => isDamaged(s, store, region.id))
      untilReplaced(s, peerOn(region, store)!.id)
    }
  }
}
