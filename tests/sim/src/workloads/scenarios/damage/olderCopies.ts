/** A store starts with an older copy of its directory, which lacks votes and entries that the other stores rely on. */
import type { SimStore } from "@reefkv/sim"
import { electionMs, type Scenarios } from "../calm.ts"
import { peerOn, type Steps } from "../steps.ts"
import { victim } from "./replacement.ts"

/** Two intervals of store heartbeats. */
const reportedMs = 400
const raftTickMs = 10

/** Copies the disk of a running store. Returns a function that kills the store and restarts it with the copy. */
const copyOf = (s: Steps, store: SimStore): (() => void) => {
  const copy = store.disk.disk.fork()
  return () => {
    s.kill(store)
    victim(s, store).disk.putBack(copy)
    s.start(store)
  }
}

const isWell = (s: Steps): boolean => s.scheduler("the problems", (service) => service.problems).length === 0

/** Resumes scheduling, and waits until the status is good. By then the store must have a new replica with the value of each key. */
const untilRepaired = (s: Steps, store: SimStore, values: Readonly<Record<string, string>>): void => {
  const halted = Object.keys(values).map((key) => peerOn(s.region(key), store)?.id)
  s.haltScheduling(false)
  s.until("all is well", () => isWell(s), 20_000)
  for (const [key, value] of Object.entries(values)) {
    const peer = peerOn(s.region(key), store)
    s.assert(peer !== undefined && !halted.includes(peer.id), `all is well, but the replica of ${key} is the old one`)
    s.holds(store, key, value)
  }
}

export const olderCopies: Scenarios = {
  "older-copy-is-replaced": {
    what: "the replicas of an older copy are replaced, also those of regions that it lacks, and the status shows it until then",
    plot: (s, { store: leader, followers: [follower] }) => {
      const store = s.rng.pick([leader, follower])
      s.put("a", "1")
      const putBack = copyOf(s, store)
      s.splitInto("m")
      s.put("a", "2")
      s.put("z", "2")
      s.forMs(reportedMs)
      putBack()
      if (s.rng.chance(0.5)) s.restart(store)
      s.mustGet("a", "2")
      untilRepaired(s, store, { a: "2", z: "2" })
    }
  },
  "older-copy-does-not-vote": {
    what: "an older copy does not elect a peer that lacks a write which the copy has acknowledged and forgotten",
    plot: (s, { store: leader, followers: [store, behind] }) => {
      s.put("a", "1")
      s.holds(behind, "a", "1")
      const putBack = copyOf(s, store)
      s.isolate(behind)
      s.put("a", "2")
      // The copy lacks the new region. A vote request must not create its peer.
      if (s.rng.chance(0.5)) s.split("m")
      s.forMs(reportedMs)
      s.kill(leader)
      putBack()
      s.heal()
      s.forMs(6 * electionMs)
      s.assert(s.leads("a") === undefined, "a leader was elected with the vote of the copy")
      s.start(leader)
      s.mustGet("a", "2")
      untilRepaired(s, store, { a: "2" })
    }
  },
  "older-copy-waits-for-the-scheduler": {
    what: "an older copy that starts while no scheduler answers elects no leader, and is replaced when one does",
    plot: (s, { store: leader, followers: [store, behind] }) => {
      const schedulers = s.cluster.scheduler.processes
      s.put("a", "1")
      s.holds(behind, "a", "1")
      const copy = store.disk.disk.fork()
      s.isolate(behind)
      s.put("a", "2")
      s.forMs(reportedMs)
      for (const one of [leader, store]) s.kill(one)
      victim(s, store).disk.putBack(copy)
      s.heal()
      for (const scheduler of schedulers) scheduler.kill(false)
      store.start()
      s.forMs(8_000)
      s.assert(s.leads("a") === undefined, "a leader was elected with the vote of the copy")
      for (const scheduler of schedulers) scheduler.start()
      s.start(leader)
      s.until("the copy runs", () => store.running?.storage !== undefined, 10_000)
      s.mustGet("a", "2")
      untilRepaired(s, store, { a: "2" })
    }
  },
  "slow-registration-is-no-older-copy": {
    what: "a store keeps running if it registers slowly with a scheduler that has forgotten its run, and takes writes meanwhile",
    plot: (s, { followers: [store] }) => {
      const { network, scheduler } = s.cluster
      const [process] = scheduler.processes
      const writeFor = (ms: number): void => {
        for (let left = ms; left > 0; left -= 50) {
          s.put("k", String(left))
          s.forMs(50)
        }
      }
      const copy = process!.disk.disk.fork()
      s.restart(store)
      writeFor(reportedMs)
      process!.kill(false)
      process!.disk.putBack(copy)
      process!.start()
      for (const label of ["PutStore", "PutStore answer", undefined]) {
        let held = 0
        s.hand((frame) => (label !== undefined && frame.label === label && ++held > 0 ? "hold" : "pass"))
        network.release()
        s.until(`${label} is held`, () => label === undefined || held > 0)
        writeFor(600)
      }
      s.assert(store.running?.handle.phase === "running", "the store has stopped")
    }
  },
  "older-copy-found-by-leaders": {
    what: "leaders find a copy that is younger than the last mark which the scheduler received",
    plot: (s, { followers: [store] }) => {
      const { network, scheduler } = s.cluster
      s.put("a", "1")
      network.partition([[store.host], [scheduler.host]])
      s.forMs(20)
      const putBack = copyOf(s, store)
      s.splitInto("m")
      for (const key of ["a", "z"]) {
        s.put(key, "2")
        s.holds(store, key, "2")
      }
      s.forMs(20)
      s.kill(store)
      s.heal()
      putBack()
      s.until("both peers are halted", () => store.running!.handle.damagedRegionIds.size === 2)
      s.forMs(3 * raftTickMs)
      untilRepaired(s, store, { a: "2", z: "2" })
    }
  },
  "lost-raft-log": {
    what: "the replicas of a store that starts with its data and without its Raft log are replaced",
    plot: (s, { followers: [store] }) => {
      s.put("a", "1")
      s.holds(store, "a", "1")
      s.stop(store)
      const copy = store.disk.disk.fork()
      copy.openGroups().groups.clear()
      victim(s, store).disk.putBack(copy)
      s.start(store)
      s.put("a", "2")
      untilRepaired(s, store, { a: "2" })
    }
  },
  "older-data-than-log": {
    what: "a store whose data is older than its compacted logs starts, and its replicas are replaced",
    options: { store: { logGcThreshold: 2 } },
    plot: (s, { followers: [store] }) => {
      const copy = store.disk.disk.fork()
      s.splitInto("m")
      const isCompacted = (key: string) => (store.running!.raftLog.group(s.region(key).id)?.truncated.index ?? 0) > 20
      for (let i = 0; i < 30; i++) for (const key of ["a", "z"]) s.put(key, "2")
      s.until("the logs are compacted", () => isCompacted("a") && isCompacted("z"))
      s.stop(store)
      const { groups } = copy.openGroups()
      for (const [id, group] of store.disk.disk.openGroups().groups) groups.set(id, group)
      victim(s, store).disk.putBack(copy)
      s.start(store)
      s.until("both peers are halted", () => store.running!.handle.damagedRegionIds.size === 2)
      s.forMs(3 * raftTickMs)
      untilRepaired(s, store, { a: "2", z: "2" })
    }
  }
}
