/**
 * Destroys most voters of a region, and sometimes most schedulers or the only scheduler's data. It then follows
 * docs/guide/recovery.md with the code of `ctl`. The command may be killed and run again, and its requests may arrive
 * twice. The rules:
 *
 * - After a success, every range answers a read at once or after its leader transfer, and every key can be written.
 * - No key ever has two leaders that serve it, and no region that served at the dry run is forced.
 * - A range is called lost only if no survivor has a replica of it, and stranded only if none has a current, intact one.
 * - The dry run has named every range that loses an acknowledged write.
 * - A write that an intact replica on a survivor had applied is kept, unless the dry run called its range stranded.
 * - The command changes nothing while a good store has not joined, and a failed store never runs again (lostScheduler.ts).
 */
import type { RegionStatus } from "@reefkv/core"
import { carryOutRecovery, dryRun, type HexRange, type Plan, type RecoveryOptions } from "@reefkv/ctl"
import { Elections, Regions, Replicas, Rng, type SimStore } from "@reefkv/sim"
import { epochOf, hex, isVoter, overlaps } from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { Workload } from "../../Workload.ts"
import { calmOptions, electionMs } from "../scenarios/calm.ts"
import { bytesOf, Steps } from "../scenarios/steps.ts"
import { destroyStores } from "./disaster.ts"
import { hasIntactReplica, Ledger, letters } from "./Ledger.ts"
import { bringBack, loseScheduler } from "./lostScheduler.ts"
import { destroy, runCommand } from "./runCommand.ts"
import { destroySchedulers, keepAlone } from "./schedulers.ts"
import { simAccess } from "./simAccess.ts"

/** The stores that join after the recovery. */
const newStores = 3

const covers = (ranges: ReadonlyArray<HexRange>, key: string): boolean => {
  const bytes = hex(bytesOf(key))
  return ranges.some(({ end, start }) => start <= bytes && (end === "" || bytes < end))
}

/** The id of the region whose leader answers a read of the key, for each key that has one. */
const servingNow = (s: Steps): ReadonlyMap<string, number> => {
  const reads = letters.flatMap((key) => {
    const led = s.leads(key)
    return led === undefined ? [] : [{ key, id: led.region.id, asked: s.askRead(led.store, led.region, key) }]
  })
  return new Map(reads.filter(({ asked }) => s.answerOf(asked)._tag === "Read").map(({ id, key }) => [key, id]))
}

/**
 * Returns a function that lists the keys which no leader serves. A leader that has answered the command may begin an
 * ordinary leader transfer a moment later. Only the keys of such a region are read a second time, after the transfer.
 */
const watchSilentKeys = (s: Steps): (() => ReadonlyArray<string>) => {
  const transferredMs = new Map<string, number>()
  s.onEvent((event) => {
    if (event.type !== "LeaderTransferStarted") return
    const { router } = s.cluster.storeOf(event.storeId)!.running!
    for (const key of letters) {
      if (router.regionByKey(bytesOf(key))?.region.id === event.regionId) transferredMs.set(key, s.world.nowMs)
    }
  })
  return () => {
    const sinceMs = s.world.nowMs - electionMs
    const serving = servingNow(s)
    const silent = letters.filter((key) => !serving.has(key))
    if (silent.length === 0 || !silent.every((key) => (transferredMs.get(key) ?? sinceMs) > sinceMs)) return silent
    s.forMs(electionMs)
    const afterwards = servingNow(s)
    return silent.filter((key) => !afterwards.has(key))
  }
}

/**
 * Replaces the checkers that remember what the dead stores did, because a recovery may repeat their terms, indexes and
 * epochs. A new scheduler group also forgets operators and heartbeats.
 */
const forgetThePast = (s: Steps): void => {
  const { cluster, world } = s
  const regions = new Regions(world)
  regions.mayBeDamaged = () => true
  const replicas = new Replicas(world)
  // A replica that the recovery has given up keeps the old entries until its store destroys it.
  const isMember = ({ peerId, region }: RegionStatus) =>
    s.leads(region.id)?.region.peers.some(({ id }) => id === peerId)
  cluster.checkers.push(new Elections(world), regions, {
    probe: (store, { router }) => {
      if (router.regions().every(isMember)) replicas.probe(store)
    }
  })
}

const watchLeases = (s: Steps): void => {
  const keys = letters.map(bytesOf)
  s.cluster.checkers.push({
    probeScheduler: () => {
      for (const key of keys) {
        const serving = s.cluster.runningStores.filter(({ running }) => running!.router.readNow(key) !== undefined)
        if (serving.length > 1)
          s.world.fail(`${serving.map(({ host }) => host.name).join(" and ")} serve key ${hex(key)}`)
      }
    }
  })
}

const checkPlan = (s: Steps, plan: Plan): void => {
  const survivors = s.cluster.runningStores
  for (const key of letters) {
    const holder = survivors.find(({ running }) => running!.router.regionByKey(bytesOf(key)) !== undefined)
    // A range with an intact replica is stranded only if that replica has missed a split or a merge.
    for (const store of covers(plan.stranded, key) ? survivors.filter((one) => hasIntactReplica(one, key)) : []) {
      const { region } = store.running!.router.regionByKey(bytesOf(key))!
      const isOutdated = s.cluster
        .knownRegions()
        .some((one) => overlaps(one, region) && epochOf(one).version > epochOf(region).version)
      s.assert(isOutdated, `${key} is called stranded, but ${store.host.name} has a current replica`)
    }
    const kind = holder !== undefined && hasIntactReplica(holder, key) ? "an intact" : "a damaged"
    s.assert(
      !covers(plan.lost, key) || holder === undefined,
      `${key} is called lost, but ${holder?.host.name} has ${kind} replica`
    )
  }
}

const isSound = (status: RegionStatus | undefined): status is RegionStatus =>
  status !== undefined && status.damage === undefined && status.mismatch === undefined

/**
 * The store that the guide says to stop if the command has failed: it has a damaged replica of a region that the error
 * names, and an intact replica of that region is too far behind to catch up without a snapshot.
 */
const storeToStop = (s: Steps, error: string): SimStore | undefined => {
  const { runningStores } = s.cluster
  const id = Number(/region (\d+) has no leader/.exec(error)?.[1] ?? 0)
  const intact = runningStores.map((store) => s.status(store, id)).filter(isSound)
  return runningStores.find((store) => {
    const status = s.status(store, id)
    const truncatedIndex = status?.truncatedIndex ?? 0
    return !isSound(status) && intact.some(({ lastIndex }) => lastIndex < truncatedIndex)
  })
}

/** `namedEarlier` are the ranges of earlier dry runs. */
const recoverStores = (
  s: Steps,
  ledger: Ledger,
  dead: ReadonlyArray<SimStore>,
  namedEarlier: ReadonlyArray<HexRange> = []
): void => {
  const { cluster, rng, run } = s
  const ids = dead.map(({ storeId }) => storeId)
  s.forMs(cluster.options.scheduler.storeDisconnectedMs! + rng.between(100, 600))
  s.until("the other stores run", () => s.stores.every((one) => !one.wanted || cluster.runningStores.includes(one)))
  const access = simAccess(s, rng.pick([0, 0.5]))
  const served = new Set(servingNow(s).values())
  // The administrator adds `--confirm-stores` only when the command asks for it.
  const unconfirmed = runCommand(s, Effect.result(dryRun(access, ids)))
  const hasUnlisted = Result.isFailure(unconfirmed)
  if (hasUnlisted) s.assert(unconfirmed.failure.message.includes("check the id"), unconfirmed.failure.message)
  const plan = hasUnlisted ? runCommand(s, dryRun(access, ids, true)) : unconfirmed.success
  const confirmsStores = hasUnlisted || [...plan.lost, ...plan.stranded].some(({ regionId }) => regionId === 0)
  if (confirmsStores) run.count("confirmedStores")
  s.world.log(`dry run: ${JSON.stringify(plan)}`)
  checkPlan(s, plan)
  const damaged = plan.kept.filter(({ mismatch }) => mismatch !== undefined)
  const held = new Set(ledger.heldBy(cluster.runningStores))
  s.onEvent((event) => {
    if (event.type !== "ConfChangeApplied" || !event.summary.endsWith("are given up")) return
    run.count("forcedRegions")
    const id = Number(/^formerly region (\d+)/.exec(event.summary)?.[1] ?? event.regionId)
    if (served.has(id)) s.world.fail(`region ${id} was forced although it served`)
  })
  const silentKeys = watchSilentKeys(s)
  const command = (options: Omit<RecoveryOptions, "ids">) =>
    carryOutRecovery(access, { ids, confirmsStores, ...options })
  const options = {
    createsEmpty: plan.lost.length + plan.stranded.length > 0,
    discardsStranded: plan.stranded.length > 0
  }
  if (plan.stranded.length > 0) run.count("stranded")
  if (rng.chance(0.3)) runCommand(s, Effect.timeoutOption(command(options), rng.between(10, 700)))
  const named = [...namedEarlier, ...plan.kept, ...plan.lost, ...plan.stranded]
  const result = runCommand(s, Effect.result(command(options)))
  if (Result.isFailure(result)) {
    const store = storeToStop(s, result.failure.message)
    if (store === undefined) throw s.world.fail(`the command failed: ${result.failure}`)
    run.count("stoppedDamagedStores")
    served.clear()
    destroy(s, store)
    recoverStores(s, ledger, [...dead, store], named)
    return
  }
  let done = result.success
  // A replica with wrong rows halts if its log makes it a spare voter. The command then says that its keys are stranded.
  if (
    done.stranded.length > 0 &&
    done.stranded.every((range) => damaged.some(({ regionId }) => regionId === range.regionId))
  ) {
    done = runCommand(s, command({ createsEmpty: true, discardsStranded: true }))
  }
  s.assert(
    done.lost.length + done.stranded.length === 0,
    `the dry run did not name all of these: ${JSON.stringify(done)}`
  )
  if (done.created.length > 0) run.count("createdEmpty")
  const silent = silentKeys()
  s.assert(silent.length === 0, `the command reported success, but no leader serves ${silent.join(", ")}`)
  for (const key of ledger.acknowledged) {
    if (s.local(s.leader(key).store, key) === key) continue
    run.count("lostWrites")
    s.assert(covers(named, key), `${key} is lost, and the dry run did not name it`)
    s.assert(!held.has(key) || covers(plan.stranded, key), `${key} is lost, although a survivor had it`)
  }
}

/**
 * A replica with a lost write sends no snapshot, so a region without an intact voter gets no new replicas. The guide then
 * asks for a restore or a salvage. Deleting the region's keys stands for that here.
 */
const clearWrongRows = (s: Steps): void => {
  for (const key of letters) {
    const { region, status, store } = s.leader(key)
    const hasSoundVoter = (one: SimStore) =>
      region.peers.some((peer) => peer.storeId === one.storeId && isVoter(peer)) && isSound(s.status(one, region.id))
    if (status.mismatch === undefined || s.cluster.runningStores.some(hasSoundVoter)) continue
    s.run.count("onlyVotersWithWrongRows")
    const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
    const commands = [{ type: "deleteRange", cf: "default", start: region.startKey, end: region.endKey } as const]
    s.run.wait(`the keys of region ${region.id} are deleted`, (done) =>
      s.world.after(0, store.host, () => store.running!.router.write({ header, commands }, done))
    )
    s.until("the damage is gone", () => s.status(store, region.id)?.mismatch === undefined)
    s.forMs(2 * s.cluster.options.store.storeHeartbeatIntervalMs)
  }
}

export const recovery: Workload = {
  name: "recovery",
  what: "most stores of a region die during a change, with most schedulers or the scheduler's data, and the commands of the guide recover them",
  options: (seed) => {
    const rng = new Rng(`recovery options ${seed}`)
    const maxReplicas = rng.pick([3, 3, 5])
    return calmOptions(seed, {
      stores: maxReplicas + rng.between(0, 2) + newStores,
      members: rng.chance(0.15) ? 3 : 0,
      keys: 4,
      disk: { hasDigests: true },
      store: { hibernateAfterTicks: rng.pick([0, 15]), scrubIntervalMs: 150, stalePeerCheckMs: rng.pick([600, 2_500]) },
      scheduler: { maxReplicas, storeDisconnectedMs: 600 }
    })
  },
  play: (run) => {
    const { cluster } = run
    const spares = cluster.stores.slice(-newStores)
    for (const store of spares) store.wanted = false
    run.start()
    const s = new Steps(run)
    s.haltScheduling(true)
    cluster.regions.mayBeDamaged = () => true
    watchLeases(s)
    const ledger = new Ledger(s)
    const destroyed = destroyStores(s, ledger)
    const outdated: ReadonlyArray<unknown> = [cluster.elections, cluster.regions, cluster.replicas, cluster.merges]
    cluster.checkers.splice(0, Number.POSITIVE_INFINITY, ...cluster.checkers.filter((one) => !outdated.includes(one)))
    if (cluster.group !== undefined) keepAlone(s, destroySchedulers(s, cluster.group))
    const losesScheduler = cluster.group === undefined && s.world.rng("lost scheduler").chance(0.35)
    const dead = losesScheduler ? loseScheduler(s) : destroyed
    if (s.rng.chance(0.7)) s.haltScheduling(false)
    recoverStores(s, ledger, dead)
    if (losesScheduler && dead.length > 0) bringBack(s, s.rng.pick(dead))
    forgetThePast(s)
    clearWrongRows(s)
    for (const key of letters) s.put(`${key}/after`, "1")
    const missing = Math.max(0, cluster.options.scheduler.maxReplicas! - cluster.runningStores.length)
    for (const store of spares.slice(0, missing)) store.wanted = true
    s.end()
  }
}
