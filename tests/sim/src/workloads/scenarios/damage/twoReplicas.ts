/**
 * Scenarios in which two of three replicas are damaged. A damaged replica with an intact log resumes voting, so that
 * the region has a quorum and the third replica can rebuild both.
 */
import { damagedRow } from "@reefkv/engine"
import type { SimStore } from "@reefkv/sim"
import { keepLog, type Scenario, type Scenarios } from "../calm.ts"
import { bytesOf, peerOn, type Steps } from "../steps.ts"
import { loseRow, mustBeReplaced, withDigests } from "./lostWrites.ts"
import { isDamaged, rotValue, victim } from "./replacement.ts"

const [wrongKey, otherKey] = ["wrong", "wrong too"]

export const allow = (s: Steps, stores: ReadonlyArray<SimStore>): void => {
  s.cluster.regions.mayBeDamaged = (id) => stores.some(({ storeId }) => storeId === id)
}
export const isVoting = ({ running }: SimStore, regionId: number): boolean =>
  running?.handle.peers.get(regionId)?.voting !== undefined

export const halt = (s: Steps, store: SimStore, key: string, isLostWrite = s.rng.chance(0.5)): void => {
  s.holds(store, key, "1")
  if (isLostWrite) loseRow(s, store, key)
  else s.assert(store.disk.rotValue("default", bytesOf(key)), `${store.host.name} has nothing to damage`)
  s.until("the replica halts", () => store.running?.router.regionByKey(bytesOf(key))?.role === "damaged")
}

const underFaults = (stores: number): Scenario => ({
  what: `under load and faults, two replicas with damaged rows are both rebuilt in a cluster of ${stores} stores`,
  options: withDigests({ scrubIntervalMs: 50 }, stores),
  plot: (s, { region }) => {
    for (const key of [wrongKey, otherKey]) s.put(key, "1")
    const damaged = s.rng.shuffle(s.membersOf(region)).slice(0, 2)
    allow(s, damaged)
    // With a lost write, start the clients only after the loss is detected, because reads can return wrong data until
    // then.
    const isLostWrite = s.rng.chance(0.5)
    const earlyLoad = isLostWrite ? undefined : s.load(2, { thinkMs: 40 })
    halt(s, damaged[0]!, wrongKey, isLostWrite)
    // Sometimes wait until the log is compacted, so that the first replica needs a snapshot.
    s.forMs(s.rng.pick([0, 600]))
    halt(s, damaged[1]!, otherKey, isLostWrite)
    const load = earlyLoad ?? s.load(2, { thinkMs: 40 })
    s.forMs(50)
    s.haltScheduling(false)
    for (let i = s.rng.below(6); i > 0; i--) {
      const one = s.rng.pick(s.stores)
      s.rng.pick([() => s.powerCycle(one, 50), () => s.isolate(one)])()
      s.forMs(s.rng.between(60, 700))
      s.heal()
      s.untilRunning(one)
    }
    for (const store of damaged) mustBeReplaced(s, wrongKey, peerOn(region, store)!.id, "1")
    load.stop()
    for (const store of s.membersOf(s.region(otherKey))) s.holds(store, otherKey, "1")
  }
})

export const twoReplicas: Scenarios = {
  "two-damaged/of-3-stores": underFaults(3),
  "two-damaged/of-4-stores": underFaults(4),
  "two-damaged/one-stays-halted": {
    what: "a single damaged replica does not vote, even if it was the leader",
    options: withDigests({ scrubIntervalMs: 50 }),
    plot: (s, { region, store }) => {
      s.put(wrongKey, "1")
      halt(s, victim(s, store), wrongKey)
      s.put("k", "1")
      s.forMs(1_500)
      s.assert(!isVoting(store, region.id), "it votes")
      mustBeReplaced(s, wrongKey, peerOn(region, store)!.id, "1")
    }
  },
  "two-damaged/intact-replica-is-behind": {
    what: "a damaged replica is elected for its longer log, serves no read, and transfers the leadership",
    options: withDigests({ scrubIntervalMs: 50, ...keepLog }),
    plot: (s, { region, store: leading, followers: [follower, intact] }) => {
      s.put(wrongKey, "1")
      s.holds(intact, wrongKey, "1")
      s.kill(intact, false)
      s.put("k", "2")
      s.holds(follower, "k", "2")
      const damaged = [follower, leading]
      allow(s, damaged)
      for (const store of damaged) loseRow(s, store, wrongKey, "lock")
      s.until("both replicas halt", () => damaged.every((store) => isDamaged(s, store, region.id)))
      s.forMs(50)
      for (const store of damaged) if (s.rng.chance(0.5)) s.restart(store)
      s.start(intact)
      const isLeading = ({ running }: SimStore) => running!.handle.peers.get(region.id)!.isLeader
      s.until("a damaged replica leads", () => damaged.some((store) => isVoting(store, region.id) && isLeading(store)))
      const reads = damaged.map((store) => s.askRead(store, region, wrongKey))
      s.until("the intact replica leads", () => s.leads("k")?.store === intact)
      s.assert(
        reads.every(({ result }) => result?._tag === "RegionNotFound"),
        "a damaged replica has answered a read"
      )
      s.mustGet("k", "2")
      for (const store of damaged) mustBeReplaced(s, "k", peerOn(region, store)!.id, "2")
    }
  },
  "two-damaged/one-has-lost-its-vote": {
    what: "a replica whose log has lost a write never votes again, and is replaced before the one with damaged rows",
    options: withDigests({ scrubIntervalMs: 50 }),
    plot: (s, { region, followers }) => {
      s.put(wrongKey, "1")
      const [first, second] = s.rng.shuffle(followers) as [SimStore, SimStore]
      allow(s, followers)
      halt(s, first, wrongKey)
      s.forMs(50)
      s.kill(first)
      first.disk.lostWrites.addGroup(region.id)
      const { id } = peerOn(region, first)!
      const sent = s.wires.record(({ fromPeer, message }) => fromPeer?.id === id && message !== undefined)
      s.start(first)
      halt(s, second, wrongKey)
      for (const store of followers) mustBeReplaced(s, wrongKey, peerOn(region, store)!.id, "1")
      s.assert(sent.count === 0, `it has sent ${sent.count} Raft messages`)
    }
  },
  "two-damaged/split": {
    what: "the children of a damaged replica that votes are damaged too, and all are rebuilt",
    options: withDigests(),
    plot: (s, { region, followers }) => {
      s.put("a", "1")
      allow(s, followers)
      for (const store of followers) {
        rotValue(s, store, "a")
        s.world.after(0, store.host, () =>
          store.running!.router.onDamage(damagedRow("default", bytesOf("a")), region.id)
        )
      }
      s.until("both replicas vote", () => followers.every((store) => isVoting(store, region.id)))
      s.put("z", "1")
      s.split("m")
      s.until("the children exist", () => followers.every(({ running }) => running!.router.regions().length === 2))
      const child = followers[0].running!.router.regionByKey(bytesOf("a"))!.region
      s.assert(
        followers.every((store) => isDamaged(s, store, child.id)),
        "a child counts as intact"
      )
      for (const store of followers) {
        mustBeReplaced(s, "a", peerOn(child, store)!.id, "1")
        mustBeReplaced(s, "z", peerOn(region, store)!.id, "1")
      }
    }
  }
}
