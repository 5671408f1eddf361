/**
 * Scenarios in which a region has permanently lost most of its replicas and continues from a surviving replica. They
 * run the code of `ctl unsafe remove-failed-stores` (docs/internals/decisions/0021-lost-quorum.md).
 */
import type { RecoveryAnswer, RecoveryRequest } from "@reefkv/core"
import { carryOutRecovery, type Recovered } from "@reefkv/ctl"
import type { SimStore } from "@reefkv/sim"
import { epochOf, isVoter } from "@reefkv/wire"
import { Effect } from "effect"
import { destroy, removeLost, runCommand } from "../../recovery/runCommand.ts"
import { simAccess } from "../../recovery/simAccess.ts"
import type { Scenarios } from "../calm.ts"
import { bytesOf, peerOn, type Steps } from "../steps.ts"

const recoveryMs = 20_000

/** Kills the stores permanently, and force-removes them from the cluster as an administrator would. */
export const giveUp = (s: Steps, stores: ReadonlyArray<SimStore>): void => {
  for (const store of stores) destroy(s, store)
  for (const store of stores) removeLost(s, store)
}

/** Runs `ctl unsafe remove-failed-stores --accept-loss` for all stores but those in `left`. */
export const recover = (s: Steps, left: ReadonlyArray<SimStore>): Recovered => {
  const ids = s.stores.flatMap((store) => (left.includes(store) ? [] : [store.storeId]))
  const access = simAccess(s)
  const call: typeof access.call = (store, method, request, timeoutMs) => {
    // The region may now get other entries at the indexes that only the lost stores had.
    if (method.name === "KeepReplica") for (const { id } of s.cluster.knownRegions()) s.cluster.replicas.restart(id)
    return access.call(store, method, request, timeoutMs)
  }
  const done = runCommand(s, carryOutRecovery({ ...access, call }, { ids, createsEmpty: false }))
  s.assert(done.lost.length + done.stranded.length === 0, `keys have no region: ${JSON.stringify(done)}`)
  return done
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
export const writeUnrecorded = (s: Steps, key: string, value: string): void => {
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
