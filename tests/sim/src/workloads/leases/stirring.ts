/**
 * Chooses the faults and changes of a run, and their targets. Some begin at random times. The others follow an event at
 * the same store and region, because a short window after an event is rarely hit by chance. Each seed favours some
 * actions and some events (swarm testing).
 */
import type { StoreEvent } from "@reefkv/core"
import { type Host, LateMessages, type SchedulerProcess, type SimStore } from "@reefkv/sim"
import { eraftpb } from "@reefkv/wire"
import type { Run } from "../../Run.ts"
import { changes } from "./changes.ts"
import { leaseFaults } from "./faults.ts"
import type { Action, Target } from "./Stir.ts"

const actions = { ...leaseFaults, ...changes } satisfies Readonly<Record<string, Action>>
export type ActionName = keyof typeof actions
export type Weights = Readonly<Partial<Record<ActionName, number>>>

const eventTypes: ReadonlySet<StoreEvent["type"]> = new Set([
  "StoreStarted",
  "LeaderElected",
  "LeaderTransferStarted",
  "SplitAsked",
  "SplitProposed",
  "SplitApplied",
  "MergeFrozen",
  "MergeCommitted",
  "RegionCreated",
  "ConfChangeProposed",
  "ConfChangeApplied",
  "SnapshotGenerated",
  "SnapshotApplied"
] as const)
const { MsgRequestPreVote, MsgRequestVote, MsgTimeoutNow } = eraftpb.MessageType
/** Sending one of these messages counts as an event too. The scheduler group has no other events. */
const messageTypes: ReadonlySet<eraftpb.MessageType> = new Set([MsgRequestPreVote, MsgRequestVote, MsgTimeoutNow])

/** The number of actions that may follow events after each random action. Actions cause events, so they need a bound. */
const followUpsMax = 3

/** Begins the actions on the stores or on the scheduler group. Returns the function that stops new actions. */
export const beginStirring = (run: Run, weights: Weights, aim: "stores" | "schedulers"): (() => void) => {
  const { cluster, nemesis, options, world } = run
  const { group, network, stores } = cluster
  const rng = world.rng("stirring")
  const late = new LateMessages(world, network)
  const processes: ReadonlyArray<SchedulerProcess> = aim === "stores" ? stores : (group?.members ?? [])
  const { electionTicks, raftTickMs } = { ...options.store, ...(aim === "stores" ? {} : options.group?.member.replica) }
  const electionMs = electionTicks * raftTickMs
  const clocksBusyUntilMs = new Map<number, number>()
  const chosen = (Object.entries(weights) as Array<[ActionName, number]>).map(
    ([name, weight]) => [name, weight * rng.pick([0.02, 1, 1, 3])] as const
  )
  const chances = new Map<string | number, number>()
  let followUps = 0
  let isOver = false
  network.resendsAfterCuts = true
  for (const { disk } of processes) disk.staysUnsynced = true

  const endAfter = (min: number, max: number, end: () => void): void =>
    nemesis.begin({ lastsMs: [Math.ceil(min * electionMs), Math.ceil(max * electionMs)], begin: () => end })
  const act = (name: ActionName, target: Target): void => {
    if (isOver) return
    world.log(`nemesis ${name} at ${target.process.host.name} region ${target.regionId ?? "of the schedulers"}`)
    nemesis.faults++
    actions[name]({ ...target, run, cluster, rng, late, electionMs, clocksBusyUntilMs, endAfter })
  }
  const targetAt = (host: Host | undefined, regionId: number | undefined): Target => {
    const process = processes.find((one) => one.host === host) ?? rng.pick(processes)
    return { process, others: processes.filter((one) => one !== process).map((one) => one.host), regionId }
  }
  const someRegionId = (): number | undefined => {
    if (aim === "schedulers") return undefined
    const regions = cluster.knownRegions()
    return regions.length === 0 ? 0 : rng.pick(regions).id
  }
  const someTarget = (): Target => {
    const regionId = someRegionId()
    const leader = regionId === undefined ? group?.leader : cluster.leaderOf(regionId)?.store
    return targetAt(rng.chance(0.6) ? leader?.host : undefined, regionId)
  }
  const onEvent = (type: string | number, host: Host | undefined, regionId: number | undefined): void => {
    if (isOver || !processes.some((one) => one.host === host)) return
    const chance = chances.getOrInsertComputed(type, () => rng.pick([0, 0.1, 0.6]))
    const target = (): Target => targetAt(host, aim === "stores" ? (regionId ?? someRegionId()) : undefined)
    // Replays do not prevent progress, so they are not counted.
    if (rng.chance(chance)) world.after(0, undefined, () => act("replay", target()))
    if (followUps === 0 || !rng.chance(chance)) return
    followUps--
    world.after(rng.pick([0, 0.02, 0.3]) * electionMs * rng.double(), undefined, () =>
      act(rng.weighted(chosen), target())
    )
  }

  cluster.checkers.push({
    onStoreEvent: (event: StoreEvent, { host }: SimStore) => {
      if (eventTypes.has(event.type)) onEvent(event.type, host, "regionId" in event ? event.regionId : undefined)
    },
    onRaftMessage: ({ message, regionId }, from) => {
      if (message !== undefined && messageTypes.has(message.msgType)) onEvent(message.msgType, from, regionId)
    }
  })
  world.repeat(
    () => (isOver ? undefined : 2 * options.faultEveryMs * rng.double()),
    () => {
      followUps = followUpsMax
      act(rng.weighted(chosen), someTarget())
    }
  )
  return () => {
    isOver = true
    run.counts["replays"] = late.replays
  }
}
