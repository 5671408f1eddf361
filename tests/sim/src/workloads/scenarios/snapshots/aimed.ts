/**
 * Snapshots are sent in many chunks over slow links. Meanwhile the receiver is replaced, the region is split or gets another
 * leader, or the receiver's disk stalls or loses power.
 */

import type { SimStore } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import { keyName } from "../../KvClient.ts"
import {
  aimed,
  dropLearners,
  electionMs,
  newPeer,
  othersOf,
  type Round,
  someTime,
  spareOf,
  tryAdmin,
  upAgain,
  waitFor
} from "../aimed.ts"
import { addLearner, bytesOf, change, type Led, peerOn, remove, type Steps } from "../steps.ts"

const { Learner } = metapb.PeerRole
const keys = 24

/** Transfers leadership to a store other than `not`. */
const leadElsewhere = (s: Steps, led: Led, not: SimStore): void => {
  const to = othersOf(s, led).find((store) => store !== not)
  if (to === undefined) return
  s.ask(led.store, led.region, { type: "transferLeader", peer: peerOn(led.region, to)! })
  waitFor(s, 2 * electionMs, () => s.leads(led.region.id)?.store === to)
}
/**
 * Replaces the learner by another peer on the same store. The removal is retried, because a new leader rejects conf
 * changes at first.
 */
const replaceLearner = (s: Steps, { led, to, learner }: Slow): void => {
  for (let tries = 6; tries > 0 && !tryAdmin(s, led.region.id, change(remove(learner))); tries--) someTime(s, 5, 20)
  tryAdmin(s, led.region.id, change(addLearner(newPeer(s, to, Learner))))
}
const streaming = (s: Steps, from: number): boolean =>
  s.events.slice(from).some(({ event }) => event.type === "SnapshotGenerated")

/** A snapshot to a new learner that is under way over a slow link. */
interface Slow {
  readonly led: Led
  readonly to: SimStore
  readonly learner: metapb.Peer
}
/**
 * Builds a round that begins while a snapshot is being sent to a new learner. Each frame of the snapshot takes between
 * `minMs` and `maxMs`.
 */
const streamingTo =
  (minMs: number, maxMs: number, round: (s: Steps, slow: Slow) => void): Round =>
  (s, { led }) => {
    const { id } = led.region
    const to = spareOf(s, id)
    if (to === undefined) return
    const learner = newPeer(s, to, Learner)
    const from = s.events.length
    if (!tryAdmin(s, id, change(addLearner(learner)))) return
    s.cluster.network.slowDown(led.store.host, to.host, s.rng.between(minMs, maxMs))
    if (!waitFor(s, 2 * electionMs, () => streaming(s, from))) return
    // Read the region again, because the conf change has raised its epoch.
    const now = s.leads(id)
    if (now !== undefined) round(s, { led: now, to, learner })
  }
/** Slows down the links from all other stores to the receiver. */
const slowOthers = (s: Steps, { led, to }: Slow, minMs: number, maxMs: number): void => {
  for (const { host } of s.stores) {
    if (host !== led.store.host && host !== to.host)
      s.cluster.network.slowDown(host, to.host, s.rng.between(minMs, maxMs))
  }
}

/**
 * While a peer receives its snapshot, it is replaced by another peer on the same store. The new peer receives a snapshot from
 * another leader, over a faster link.
 */
const replaced = streamingTo(40, 300, (s, slow) => {
  const { led, to } = slow
  slowOthers(s, slow, 5, 40)
  someTime(s, 10, 200)
  if (s.rng.chance(0.8)) leadElsewhere(s, led, to)
  replaceLearner(s, slow)
  someTime(s, 100, 2_000)
  s.cluster.network.heal()
  someTime(s, 50, 300)
  dropLearners(s, led.region.id)
})

/** The sender is killed or isolated, and the receiver is replaced before the stream of the snapshot times out. */
const orphaned = streamingTo(10, 60, (s, slow) => {
  const { led } = slow
  slowOthers(s, slow, 5, 40)
  someTime(s, 10, 200)
  if (s.rng.chance(0.5)) s.kill(led.store, false)
  else s.isolate(led.store)
  waitFor(s, 4 * electionMs, () => (s.leads(led.region.id)?.store ?? led.store) !== led.store)
  replaceLearner(s, slow)
  someTime(s, 200, 4_200)
  dropLearners(s, led.region.id)
})

/** The region is split while its snapshot is sent. The receiver gets another snapshot for each of the two regions. */
const cutMeanwhile = streamingTo(20, 150, (s, { led, to }) => {
  someTime(s, 0, 200)
  const inside = Array.from({ length: keys }, (_, i) => bytesOf(keyName(i))).filter(
    (key) =>
      Buffer.compare(key, led.region.startKey) > 0 &&
      (led.region.endKey.length === 0 || Buffer.compare(key, led.region.endKey) < 0)
  )
  if (inside.length > 0) tryAdmin(s, led.region.id, { type: "split", splitKeys: [s.rng.pick(inside)] })
  // Wait. The split's new region may get a different leader, which has a fast link to the receiver.
  someTime(s, 100, 1_500)
  s.cluster.network.heal()
  someTime(s, 50, 300)
  for (const { id } of s.cluster.knownRegions()) dropLearners(s, id)
  // Wait until the receiver has destroyed its peers.
  waitFor(s, electionMs, () => (to.running?.router.regions().length ?? 0) === 0)
})

/** The receiver appends slowly, so that snapshots wait for its loop, and the leader changes meanwhile. */
const stalledReceiver = streamingTo(10, 60, (s, slow) => {
  const { led, to } = slow
  slowOthers(s, slow, 30, 250)
  to.disk.stallLogMs = s.rng.between(200, 600)
  leadElsewhere(s, led, to)
  someTime(s, 500, 2_000)
  to.disk.disarm()
  s.cluster.network.heal()
  someTime(s, 50, 300)
  dropLearners(s, led.region.id)
})

/** An isolated follower needs a snapshot afterwards, and loses power while it receives or applies it. */
const powerInSnapshot: Round = (s, { led, others: [away] }) => {
  s.isolate(away)
  someTime(s, 100, 300)
  const applied = s.leads(led.region.id)?.status.appliedIndex
  if (applied !== undefined) tryAdmin(s, led.region.id, { type: "compactLog", index: applied - 1 })
  someTime(s, 60, 120)
  s.cluster.network.heal()
  const from = s.events.length
  if (!waitFor(s, 300, () => streaming(s, from))) return
  if (s.rng.chance(0.5)) {
    waitFor(s, 500, () => s.events.slice(from).some((one) => one.event.type === "SnapshotApplied"))
    someTime(s, 0, 30)
    s.kill(away)
  } else {
    s.crashAtWrite(away, ["append", "sync", "write"])
    someTime(s, 10, 300)
  }
  someTime(s, 1, 200)
  upAgain(s)
  someTime(s, 50, 300)
}

export const snapshots = aimed({
  name: "snapshots",
  what: "snapshots over slow links while their receivers are replaced, stall and crash",
  options: (calm, rng) => ({
    ...calm,
    stores: 4,
    clients: 4,
    keys,
    thinkMs: rng.pick([3, 10]),
    valueBytesMax: 200,
    store: {
      ...calm.store,
      snapshotChunkBytes: rng.pick([64, 128, 256]),
      snapshotTimeoutMs: rng.pick([1_000, 4_000]),
      // A low limit quickly reveals a leader that still counts committed bytes as uncommitted.
      maxUncommittedBytes: rng.pick([2_000, calm.store.maxUncommittedBytes]),
      regionMaxBytes: 1_000_000,
      regionSplitBytes: 1_000_000,
      logGcIntervalMs: rng.pick([10, 50]),
      logGcThreshold: 5,
      logGcCountLimit: 50
    }
  }),
  // Set up two regions on different sets of stores, so that a store can receive a snapshot of one region while it
  // applies writes of the other region.
  setup: (s) => {
    s.split(keyName(keys / 2))
    const spare = s.spares(keyName(0))[0]
    const away = s.followers(keyName(0))[0]
    if (spare === undefined || away === undefined) return
    s.addPeer(keyName(0), spare)
    s.removePeer(keyName(0), away)
  },
  rounds: [
    [replaced, 3],
    [orphaned, 2],
    [cutMeanwhile, 2],
    [stalledReceiver, 2],
    [powerInSnapshot, 2]
  ]
})
