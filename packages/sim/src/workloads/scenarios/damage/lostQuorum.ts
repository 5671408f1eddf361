/**
 * Scenarios in which a region has permanently lost most of its replicas and continues from a surviving replica. They
 * send the scheduler and the stores the same requests as `ctl unsafe remove-failed-stores`
 * (docs/decisions/0021-lost-quorum.md).
 */
import type { RecoveryAnswer, RecoveryRequest, RegionStatus } from "@reefkv/core"
import type { SimStore } from "@reefkv/sim-world/internal"
import { epochOf, formatRegion, isVoter, type metapb, overlaps, type StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { Scenarios } from "../calm.ts"
import { bytesOf, peerOn, type Steps } from "../steps.ts"

const recoveryMs = 20_000

/** Kills the stores permanently, and force-removes them from the cluster as an administrator would. */
export const giveUp = (s: Steps, stores: ReadonlyArray<SimStore>): void => {
  for (const store of stores) {
    store.leaving = true
    store.wanted = false
    s.kill(store)
  }
  for (const { storeId } of stores) {
    s.scheduler("a lost store is a tombstone", (service) =>
      Effect.tap(service.removeStore(storeId, { force: true }), () =>
        Effect.map(service.stores, (all) => {
          for (const { store } of all) s.cluster.storeStates.onState(store.id, store.state)
        })
      )
    )
  }
}

/** True if replica `a` has a later last entry than replica `b`. */
const isAhead = (a: RegionStatus, b: RegionStatus): boolean =>
  a.lastTerm !== b.lastTerm ? a.lastTerm > b.lastTerm : a.lastIndex > b.lastIndex

/**
 * Builds the recovery request for the surviving replica. Its epoch and term are based on the highest that the scheduler
 * knows for the region and for regions that overlap it.
 */
const requestFor = (s: Steps, region: metapb.Region): RecoveryRequest => {
  const known = s.known()
  const reported = known.find((one) => one.region?.id === region.id)
  const { confVer, version } = epochOf(region)
  const highest = Math.max(...known.map(({ region: one }) => (one && overlaps(one, region) ? epochOf(one).version : 0)))
  const next = {
    version: highest > version ? highest + 1 : version,
    confVer: Math.max(confVer, reported?.region ? epochOf(reported.region).confVer : 0) + 1
  }
  return { type: "keepAlone", regionId: region.id, epoch: { confVer, version }, next, term: reported?.term ?? 0 }
}

/** Recovers each region that has lost its quorum from one surviving replica, as `ctl` does. */
export const recover = (s: Steps, left: ReadonlyArray<SimStore>): void => {
  const ids = new Set<StoreId>(left.map(({ storeId }) => storeId))
  const isServed = ({ peers }: metapb.Region): boolean =>
    peers.filter(({ storeId }) => ids.has(storeId)).length * 2 > peers.length
  const recovered = new Set<number>()
  const unserved = (): ReadonlyArray<readonly [SimStore, RegionStatus]> => {
    const best = new Map<number, readonly [SimStore, RegionStatus]>()
    for (const store of left) {
      for (const status of store.running?.router.regions() ?? []) {
        const { id } = status.region
        const known = best.get(id)
        if (recovered.has(id) || isServed(status.region)) continue
        if (known === undefined || isAhead(status, known[1])) best.set(id, [store, status])
      }
    }
    return [...best.values()]
  }
  const untilMs = s.world.nowMs + recoveryMs
  // Repeat until all regions are recovered. A store may not be ready yet, and applying a split from a log adds another
  // region.
  for (let open = unserved(); open.length > 0; open = unserved()) {
    s.assert(s.world.nowMs < untilMs, `not recovered: ${open.map(([, { region }]) => formatRegion(region)).join(", ")}`)
    for (const [store, { region }] of open) {
      const request = requestFor(s, region)
      s.cluster.replicas.restart(region.id)
      const answer = s.run.wait<RecoveryAnswer>(`region ${region.id} is recovered`, (done) =>
        s.world.after(0, store.host, () =>
          store.host.fork(Effect.map(store.running!.router.recover(request), (result) => done(result)))
        )
      )
      if (answer._tag === "Recovered") recovered.add(region.id)
    }
    s.forMs(20)
  }
}

/** The lost machines start again after all. The scheduler must reject them. */
const comeBack = (s: Steps, stores: ReadonlyArray<SimStore>): void => {
  for (const store of stores) {
    const before = store.comebacksRefused
    store.wanted = true
    store.start()
    s.until(`the start of ${store.host.name} is rejected`, () => store.comebacksRefused > before)
    store.wanted = false
  }
}

/**
 * Makes an acknowledged write without recording it in the history, because the stores that have the write will be lost.
 */
const writeUnrecorded = (s: Steps, key: string, value: string): void => {
  const { store, region } = s.leader(key)
  const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
  const commands = [{ type: "put", cf: "default", key: bytesOf(key), value: bytesOf(value) } as const]
  const result = s.run.wait<string>(`write ${key}`, (done) =>
    s.world.after(0, store.host, () => store.running!.router.write({ header, commands }, ({ _tag }) => done(_tag)))
  )
  s.assert(result === "Written", `the write of ${key} ended as ${result}`)
}

export const lostQuorum: Scenarios = {
  "lost-quorum/two-of-three": {
    what: "a region goes on from the last of its three replicas with all that this one has, and the lost stores cannot return",
    options: { stores: 5 },
    plot: (s, { store, followers: [second, third] }) => {
      s.put("a", "1")
      s.put("m", "1")
      const [survivor, ...lost] = s.rng.shuffle([store, second, third]) as [SimStore, SimStore, SimStore]
      if (s.leader("a").store === survivor) s.transferLeader("a", lost[0]!)
      s.holds(survivor, "m", "1")
      const isBehind = s.rng.chance(0.7)
      if (isBehind) {
        // Isolate the survivor while the other replicas continue. Their new writes will be lost. They also reach a
        // later term, which the scheduler learns.
        s.isolate(survivor)
        writeUnrecorded(s, "a-lost", "only the others have it")
        s.transferLeader("a", s.followers("a").find((one) => one !== survivor)!)
        if (s.rng.chance(0.5)) s.split("m")
        const { region, status } = s.leader("a")
        s.untilReported(region.id, ({ term }) => term >= status.term)
      } else {
        s.put("a", "2")
        s.until("the survivor has it in its log", () => {
          const led = s.leads("a")
          return led !== undefined && s.status(survivor, led.region.id)?.lastIndex === led.status.lastIndex
        })
      }
      giveUp(s, lost)
      s.heal()
      if (s.rng.chance(0.5)) comeBack(s, lost)
      recover(
        s,
        s.stores.filter((one) => !lost.includes(one))
      )
      s.mustGet("a", isBehind ? "1" : "2")
      s.put("a", "3")
      s.put("m", "3")
      s.assert(s.local(survivor, "a-lost") === undefined, "a write appears that the survivor never had")
      s.haltScheduling(false)
      for (const key of ["a", "m"]) {
        s.until(`${key} has three replicas again`, () => s.region(key).peers.filter(isVoter).length === 3, recoveryMs)
        s.assert(!lost.some((one) => peerOn(s.region(key), one) !== undefined), "a lost store has a replica")
      }
      comeBack(s, lost)
    }
  },
  "lost-quorum/stores-that-live": {
    what: "a store does not give up the other members of its region while enough of their stores are alive",
    plot: (s, { store, followers: [asked] }) => {
      s.put("k", "1")
      s.holds(asked, "k", "1")
      const { id } = s.region("k")
      s.kill(store)
      // Keep requesting a recovery while the region has no leader, until the next election ends.
      for (let tries = 0; tries < 40; tries++) {
        const status = s.status(asked, id)
        if (status === undefined || s.leads(id) !== undefined) break
        const { confVer, version } = epochOf(status.region)
        const request: RecoveryRequest = {
          type: "keepAlone",
          regionId: id,
          epoch: { confVer, version },
          next: { confVer: confVer + 1, version },
          term: 0
        }
        const answer = s.run.wait<RecoveryAnswer>("an answer", (done) =>
          s.world.after(0, asked.host, () =>
            asked.host.fork(Effect.map(asked.running!.router.recover(request), (result) => done(result)))
          )
        )
        s.assert(answer._tag === "RecoveryRefused", "a region was recovered that has its quorum")
        s.forMs(5)
      }
      s.put("k", "2")
      s.start(store)
    }
  }
}
