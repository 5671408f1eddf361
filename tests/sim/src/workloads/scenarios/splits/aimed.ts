/**
 * Splits with a fault at their critical moments: a power loss between a split and the next sync, followers that miss a split,
 * leaders that have committed a split but not applied it.
 */
import { compareBytes } from "@reefkv/wire"
import { keyName } from "../../KvClient.ts"
import { aimed, electionMs, type Round, type Scene, someTime, tryAdmin, upAgain, waitFor } from "../aimed.ts"
import { bytesOf, peerOn, type Steps, splitAt } from "../steps.ts"

const keys = 40
const names = Array.from({ length: keys }, (_, i) => keyName(i))

/**
 * Builds a round that gets a key at which the region can be split. The round is skipped if the region has no such key.
 */
const splitting =
  (round: (s: Steps, scene: Scene & { readonly key: string }) => void): Round =>
  (s, scene) => {
    const { startKey, endKey } = scene.led.region
    const inside = names.filter((name) => {
      const key = bytesOf(name)
      return compareBytes(key, startKey) > 0 && (endKey.length === 0 || compareBytes(key, endKey) < 0)
    })
    if (inside.length > 1) round(s, { ...scene, key: s.rng.pick(inside.slice(1)) })
  }

/** True when the store has applied a split since the given event. */
const hasSplit = (s: Steps, store: unknown, from: number): boolean =>
  s.events.slice(from).some((one) => one.store === store && one.event.type === "SplitApplied")

/**
 * A follower loses power directly after it has applied the split, when its child may already have sent messages. Meanwhile
 * the parent gets another leader, which compacts the log beyond the split.
 */
const powerAfterSplit = splitting((s, { led, key, others: [victim, heir] }) => {
  const from = s.events.length
  s.ask(led.store, led.region, splitAt(key))
  if (!waitFor(s, 300, () => hasSplit(s, victim, from))) return
  someTime(s, 0, 40)
  s.kill(victim)
  someTime(s, 0, 20)
  const now = s.cluster.leaderOf(led.region.id)
  if (now !== undefined && now.store !== heir) {
    const peer = peerOn(now.status.region, heir)
    if (peer !== undefined) s.ask(now.store, now.status.region, { type: "transferLeader", peer })
  }
  waitFor(s, 2 * electionMs, () => s.cluster.leaderOf(led.region.id)?.store === heir)
  someTime(s, 50, 200)
  const applied = s.leads(led.region.id)?.status.appliedIndex
  if (applied !== undefined) tryAdmin(s, led.region.id, { type: "compactLog", index: applied - 1 })
  someTime(s, 80, 200)
  victim.start()
  someTime(s, 200, 500)
})

/** A random store loses power while it writes the split. */
const powerInSplit = splitting((s, { led, key }) => {
  const victim = s.rng.pick(s.stores)
  s.crashAtWrite(victim, ["append", "sync", "write"])
  tryAdmin(s, led.region.id, splitAt(key))
  someTime(s, 10, 300)
  upAgain(s)
  someTime(s, 50, 200)
})

/**
 * The leader has committed a split, but applies it much later: delayed acknowledgements commit many entries at once,
 * and the leader's disk stalls on each entry. Its followers apply the split quickly, and the child region gets a leader
 * on another store. Clients with an old region cache still send requests for the child's keys to the old leader.
 */
const slowLeader = splitting((s, { led, key, others, load }) => {
  const { network } = s.cluster
  const { startKey } = led.region
  const given = names.filter((name) => name < key && Buffer.compare(bytesOf(name), startKey) >= 0)
  for (const other of others) network.slowDown(other.host, led.store.host, s.rng.between(40, 60))
  let clients = 0
  // A new client has an empty region cache, and asks the scheduler.
  const write = (name: string, afterMs: number): void => {
    const client = s.run.client(`new${++clients} ${s.world.nowMs.toFixed(0)}`)
    s.world.after(afterMs, s.cluster.clients, () => client.put(name, () => {}))
  }
  load.readsOnly = true
  for (let i = 0; i < 25; i++) write(s.rng.pick(names), s.rng.double() * 20)
  s.forMs(20)
  const from = s.events.length
  s.ask(led.store, led.region, splitAt(key))
  waitFor(s, 20, () => s.events.slice(from).some(({ event }) => event.type === "SplitProposed"))
  led.store.disk.stallDataMs = s.rng.between(20, 50)
  someTime(s, 0, 10)
  network.heal()
  for (let afterMs = electionMs; afterMs < 4 * electionMs; afterMs += 15) write(s.rng.pick(given), afterMs)
  someTime(s, 4 * electionMs, 5 * electionMs)
})

/** An isolated follower misses a split, and receives messages of the child before it applies the split. */
const behind = splitting((s, { led, key, others: [away] }) => {
  s.isolate(away)
  tryAdmin(s, led.region.id, splitAt(key))
  someTime(s, 0, 3 * electionMs)
  if (s.rng.chance(0.5)) {
    s.kill(led.store, s.rng.chance(0.5))
    s.cluster.network.heal()
    someTime(s, electionMs, 3 * electionMs)
  }
})

/** The leader is killed or isolated before, during or after a split. */
const leaderGoes = splitting((s, { led, key }) => {
  const { scheduler, network } = s.cluster
  // Sometimes the ids for the child arrive after the leader has stepped down.
  const late = s.rng.chance(0.3)
  if (late) network.slowDown(scheduler.host, led.store.host, s.rng.between(2 * electionMs, 4 * electionMs))
  s.ask(led.store, led.region, splitAt(key))
  someTime(s, 0, 15)
  if (late || s.rng.chance(0.5)) s.isolate(led.store)
  else s.kill(led.store)
  someTime(s, electionMs, 3 * electionMs)
})

export const splits = aimed({
  name: "splits",
  what: "splits with crashes, cuts and stalls at their critical moments",
  options: (calm, rng) => ({
    ...calm,
    clients: 6,
    keys,
    thinkMs: rng.pick([3, 10]),
    wander: rng.pick([0, 0.5]),
    store: {
      ...calm.store,
      maxCommittedBytesPerReady: rng.pick([1, 1, 65_536]),
      requestTimeoutMs: 500,
      leaseMs: 88,
      // Only the rounds split regions.
      regionMaxBytes: 1_000_000,
      regionSplitBytes: 1_000_000,
      logGcIntervalMs: rng.pick([20, 200]),
      logGcThreshold: 5,
      logGcCountLimit: 1_000
    }
  }),
  rounds: [
    [powerAfterSplit, 3],
    [powerInSplit, 1],
    [slowLeader, 3],
    [behind, 1],
    [leaderGoes, 1]
  ]
})
