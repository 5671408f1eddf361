/**
 * Scenarios in which reads fail although the files are intact. Only a page that stays unreadable counts as damage, and
 * the replica can recover when the page is readable again.
 */
import type { SimStore } from "@reefkv/sim"
import { metapb, nextKey } from "@reefkv/wire"
import type { CalmChange, Scenario, Scenarios } from "../calm.ts"
import { keepLog } from "../calm.ts"
import { bytesOf, peerOn, type Steps } from "../steps.ts"
import { isReported, keepLeader, loseRow, mustBeReplaced, withDigests } from "./lostWrites.ts"
import { isDamaged, isWholeWithout, victim } from "./replacement.ts"

const scrubbing = (stores = 3): CalmChange => withDigests({ scrubIntervalMs: 50 }, stores)

/** A time that is long enough for a store to finish all its rechecks of an unreadable page. */
const confirmedMs = 12_000

/** Makes the row unreadable, and returns a function that repairs it. */
const breakRow = (store: SimStore, key: string): (() => void) =>
  store.disk.readErrors.add({ of: "data", rows: { cf: "default", start: bytesOf(key), end: nextKey(bytesOf(key)) } })

const isChecked = ({ running }: SimStore): boolean => running?.handle.rechecks.size === 0

const haltOn = (s: Steps, store: SimStore, key: string): (() => void) => {
  s.holds(victim(s, store), key, s.get(key))
  const repair = breakRow(store, key)
  s.until("the replica halts", () => isDamaged(s, store, s.region(key).id), confirmedMs)
  // Wait until the halt is persisted.
  s.forMs(50)
  return repair
}

const singleFailures = (of: "data" | "check" | "log"): Scenario => ({
  what: `one failed read (${of}) on each store halts no replica, stops no store and causes no report`,
  options: scrubbing(),
  plot: (s) => {
    s.put("k", "1")
    const load = s.load(2, { thinkMs: 30 })
    for (const { disk } of s.stores) disk.readErrors.add({ of, after: s.rng.below(5), count: 1 })
    s.until("the reads have failed", () => s.stores.every(({ disk }) => disk.readErrors.failed === 1))
    s.forMs(200)
    s.until("the checks have passed", () => s.stores.every(isChecked))
    load.stop()
    s.mustGet("k", "1")
    const stops = s.stores.filter(({ diskFailures }) => diskFailures > 0).length
    s.assert(stops === 0 && s.countOf("PeerDamaged") === 0, `${stops} stores have stopped, or damage was reported`)
  }
})

export const failedReads: Scenarios = {
  "failed-read/once-in-data": singleFailures("data"),
  "failed-read/once-in-a-check": singleFailures("check"),
  "failed-read/once-in-the-log": singleFailures("log"),
  "failed-read/leader": {
    what: "a leader with an unreadable row transfers its region, so the read succeeds before any replica halts",
    options: withDigests(),
    plot: (s, { store }) => {
      s.put("k", "1")
      const repair = breakRow(store, "k")
      s.newClient().getAt(store.storeId, "k", () => {})
      s.until("another voter leads", () => (s.leads("k")?.store ?? store) !== store)
      s.mustGet("k", "1")
      repair()
      s.until("the check has passed", () => isChecked(store))
    }
  },
  "failed-read/entries-to-send": {
    what: "a leader that cannot read the entries for a follower sends them later",
    options: withDigests(keepLog),
    plot: (s, { store, followers: [late] }) => {
      s.kill(late, false)
      s.put("k", "1")
      // Wait until the leader has dropped its cache of log entries.
      s.forMs(1_000)
      store.disk.readErrors.add({ of: "log", count: 2 })
      s.start(late)
      s.holds(late, "k", "1")
      s.assert(store.disk.readErrors.failed > 0 && store.diskFailures === 0, "no read failed, or the store stopped")
      store.disk.readErrors.clear()
    }
  },
  "failed-read/staged-snapshot": {
    what: "a snapshot is applied although a read of its staged chunks fails once",
    options: withDigests({}, 4),
    plot: (s) => {
      s.put("k", "1")
      const [store] = s.spares("k")
      s.until("the check after the start has ended", () => store.running!.handle.isVerified)
      const rows = { cf: "raft", start: bytesOf("snapshot/"), end: bytesOf("snapshot0") } as const
      store.disk.readErrors.add({ of: s.rng.pick(["data", "check"] as const), rows, count: 1 })
      s.addCaughtUp("k", store)
      s.holds(store, "k", "1")
      s.assert(store.disk.readErrors.failed === 1 && store.diskFailures === 0, "no read failed, or the store stopped")
    }
  },
  "failed-read/replaced": {
    what: "a replica whose page stays unreadable halts, stays halted after a restart, and is replaced",
    options: scrubbing(4),
    plot: (s, { region, followers: [store] }) => {
      s.put("k", "1")
      const repair = haltOn(s, store, "k")
      s.restart(store)
      s.assert(isDamaged(s, store, region.id), "the replica has resumed")
      s.haltScheduling(false)
      s.until("another peer has taken its place", () => isWholeWithout(s, "k", peerOn(region, store)!.id), 20_000)
      repair()
    }
  },
  "failed-read/resumed": {
    what: "a halted replica resumes after a restart on a working disk, and the scheduler finishes what it has begun",
    options: scrubbing(4),
    plot: (s, { region: { id }, store: leading, followers: [follower] }) => {
      s.put("k", "1")
      const store = s.rng.pick([leading, follower])
      const load = s.load(2, { thinkMs: 100 })
      haltOn(s, store, "k")()
      s.put("k", "2")
      s.haltScheduling(false)
      s.forMs(s.rng.pick([0, s.rng.between(200, 900)]))
      s.kill(store, s.rng.chance(0.5))
      s.start(store)
      s.assert(!isDamaged(s, store, id), "the replica is still halted")
      s.until("the region has three intact voters", () => isWholeWithout(s, "k", 0), 20_000)
      load.stop()
      s.mustGet("k", "2")
      s.forMs(700)
      const problems = s.scheduler("the status", (service) => service.problems)
      s.assert(!problems.some(({ kind }) => kind === "damaged-replica"), "the status still shows the damage")
    }
  },
  "failed-read/two-resume": {
    what: "a region whose quorum has halted for unreadable pages serves again after restarts",
    options: scrubbing(),
    plot: (s, { region: { id }, followers }) => {
      s.put("k", "1")
      s.cluster.regions.mayBeDamaged = () => true
      for (const store of followers) s.holds(store, "k", "1")
      const repairs = followers.map((store) => breakRow(store, "k"))
      s.until("both replicas halt", () => followers.every((store) => isDamaged(s, store, id)), confirmedMs)
      for (const repair of repairs) repair()
      for (const store of followers) s.restart(store)
      s.put("k", "2")
      for (const store of s.stores) s.holds(store, "k", "2")
    }
  },
  "failed-read/hides-a-lost-write": {
    what: "a halted replica does not resume if its page is readable again, but differs from its digest",
    options: scrubbing(),
    plot: (s, { region, followers: [store] }) => {
      s.put("k", "1")
      haltOn(s, store, "k")()
      loseRow(s, store, "k")
      for (let i = 0; i < 2; i++) {
        s.restart(store)
        s.assert(isDamaged(s, store, region.id), "the replica has resumed")
        const kind = store.running?.handle.peers.get(region.id)?.haltKind
        s.assert(kind === "halt unless needed", `the action for the lost write is "${kind}"`)
      }
      mustBeReplaced(s, "k", peerOn(region, store)!.id, "1")
    }
  },
  "failed-read/only-voter": {
    what: "an only voter with an unreadable page is reported and sends no snapshot, until the page is readable again",
    options: scrubbing(),
    plot: (s, { region: { id } }) => {
      s.put("k", "1")
      const store = keepLeader(s, "k")
      const [spare] = s.spares("k")
      s.until("the removed peer is destroyed", () => s.status(spare, id) === undefined)
      const repair = breakRow(store, "k")
      s.until("a read has failed", () => !isChecked(store))
      const before = s.countOf("SnapshotGenerated")
      s.addPeer("k", spare, metapb.PeerRole.Learner)
      s.until("the damage is reported", () => isReported(store, id), confirmedMs)
      s.put("other", "2")
      s.assert(s.countOf("SnapshotGenerated") === before, "a snapshot was made")
      repair()
      s.until("the report has ended", () => !isReported(store, id), confirmedMs)
      s.holds(spare, "k", "1")
    }
  },
  "failed-read/records": {
    what: "a store whose records stay unreadable stops, and is healthy after a restart on a working disk",
    options: scrubbing(),
    plot: (s, { followers: [store] }) => {
      s.put("k", "1")
      const repair = store.disk.readErrors.add({
        of: "check",
        rows: { cf: "raft", start: bytesOf("r"), end: bytesOf("s") }
      })
      s.until("the store stops", () => store.diskFailures > 0, confirmedMs)
      repair()
      s.start(store)
      s.put("k", "2")
      s.holds(store, "k", "2")
    }
  }
}
