/** Merges with a fault at their critical moments, while the regions split again and their replicas move. */
import type { StoreEvent } from "@reefkv/core"
import type { SimStore } from "@reefkv/sim"
import { metapb, whyNotMergeable } from "@reefkv/wire"
import { keyName } from "../../KvClient.ts"
import { aimed, dropLearners, electionMs, newPeer, type Round, someTime, tryAdmin, waitFor } from "../aimed.ts"
import { addLearner, addVoter, change, peerOn, remove, type Steps, splitAt } from "../steps.ts"
import { isOfType, isRaftOf, Type } from "./merging.ts"

const keys = 12

interface Pair {
  readonly sourceId: number
  readonly targetId: number
  /** A store that has a replica of both regions and does not lead the source. */
  readonly victim: SimStore
  /**
   * Requests the merge and waits for an event of the given type, on `store` if that is given. Returns false on a
   * timeout.
   */
  readonly orderUntil: (type: StoreEvent["type"], store?: SimStore) => boolean
}

const splitAnywhere = (s: Steps): void => {
  const key = keyName(s.rng.below(keys))
  const led = s.leads(key)
  if (led !== undefined) tryAdmin(s, led.region.id, splitAt(key))
}

/**
 * Builds a round that needs an adjacent region on the same stores. If the region has no such neighbour, the round
 * splits a random region instead.
 */
const merging =
  (round: (s: Steps, pair: Pair) => void): Round =>
  (s, { led, others: [victim] }) => {
    const target = s.rng.shuffle(s.cluster.knownRegions()).find((one) => !whyNotMergeable(led.region, one, "V1"))
    if (target === undefined) {
      dropLearners(s, led.region.id)
      splitAnywhere(s)
      return
    }
    const from = s.events.length
    const orderUntil: Pair["orderUntil"] = (type, store) => {
      s.ask(led.store, led.region, { type: "merge", target })
      return waitFor(s, 300, () =>
        s.events.slice(from).some((one) => one.event.type === type && (store ?? one.store) === one.store)
      )
    }
    round(s, { sourceId: led.region.id, targetId: target.id, victim, orderUntil })
  }

const compact = (s: Steps, regionId: number): void => {
  tryAdmin(s, regionId, { type: "consistencyCheck" })
  tryAdmin(s, regionId, { type: "compactLog", index: (s.leads(regionId)?.status.appliedIndex ?? 1) - 1 })
}

/** Some stores lose power or are isolated directly after a step of the merge. */
const faultAfterStep = merging((s, { orderUntil }) => {
  if (!orderUntil(s.rng.pick(["MergePrepared", "MergeFrozen", "MergeCommitted"] as const))) return
  someTime(s, 0, 4)
  for (const store of s.rng.shuffle(s.stores).slice(0, s.rng.between(1, 3))) {
    s.rng.pick([() => s.kill(store), () => s.crashAtWrite(store), () => s.isolate(store)])()
  }
  someTime(s, 10, 6 * electionMs)
})

/**
 * A store freezes its replica of the source, and then misses what happens to the target: the merge, splits, log
 * compaction, or the replacement of its own peer.
 */
const targetLags = merging((s, { orderUntil, targetId, victim }) => {
  if (!orderUntil("MergeFrozen", victim)) return
  const lagging = s.wires.lose(isRaftOf(targetId, victim))
  someTime(s, 20, 2 * electionMs)
  if (s.rng.chance(0.5)) splitAnywhere(s)
  const region = s.leads(targetId)?.region
  const peer = region && peerOn(region, victim)
  if (peer !== undefined && s.rng.chance(0.4) && tryAdmin(s, targetId, change(remove(peer)))) {
    tryAdmin(s, targetId, change(addVoter(newPeer(s, victim))))
  }
  if (s.rng.chance(0.7)) compact(s, targetId)
  lagging.end()
  someTime(s, 0, electionMs)
  if (s.rng.chance(0.5)) s.crashAtWrite(victim)
  someTime(s, electionMs, 4 * electionMs)
})

/** The target splits, gains a member or loses its leader at about the time when it is asked to commit the merge. */
const targetChanges = merging((s, { orderUntil, targetId }) => {
  const decisions = s.wires.hold(isOfType(Type.MsgCommitMerge, Type.MsgMergeFrozenResponse))
  if (!orderUntil("MergeFrozen")) return
  const spare = s.stores.find((store) => s.status(store, targetId) === undefined)
  const command =
    spare !== undefined && s.rng.chance(0.5)
      ? change(addLearner(newPeer(s, spare, metapb.PeerRole.Learner)))
      : splitAt(keyName(s.rng.below(keys)))
  const led = s.leads(targetId)
  if (led === undefined) return
  s.ask(led.store, led.region, command)
  someTime(s, 0, s.rng.pick([6, 4 * electionMs]))
  decisions.release()
  if (s.rng.chance(0.3)) s.isolate(led.store)
  someTime(s, electionMs, 4 * electionMs)
})

/** A replica of the source misses the freeze, and perhaps the rollback, and then needs a snapshot. */
const sourceLags = merging((s, { orderUntil, sourceId, victim }) => {
  const lagging = s.wires.lose(isRaftOf(sourceId, victim))
  if (!orderUntil("MergeFrozen")) return
  someTime(s, 0, 5 * electionMs)
  if (s.rng.chance(0.7)) compact(s, sourceId)
  lagging.end()
  someTime(s, electionMs, 3 * electionMs)
})

export const merges = aimed({
  name: "merges",
  what: "merges with crashes, cuts and other changes at their critical moments",
  options: (calm, rng) => ({
    ...calm,
    stores: rng.pick([3, 3, 4]),
    clients: 4,
    keys,
    thinkMs: rng.pick([5, 20]),
    wander: rng.pick([0, 0.5]),
    store: {
      ...calm.store,
      maxCommittedBytesPerReady: rng.pick([1, 65_536]),
      requestTimeoutMs: 500,
      hibernateAfterTicks: rng.pick([0, 10]),
      logGcThreshold: 5,
      logGcCountLimit: 1_000
    }
  }),
  setup: (s) => s.split(...[2, 4, 6, 8, 10].map(keyName)),
  rounds: [
    [faultAfterStep, 3],
    [targetLags, 3],
    [targetChanges, 2],
    [sourceLags, 1],
    [splitAnywhere, 3]
  ]
})
