/**
 * Checks the operators of the scheduler:
 *
 * - A region has one operator at a time, and a step is sent only after the previous step is done.
 * - In plans that the scheduler makes itself, no step leaves a region with fewer voters than configured. No step makes
 *   the region tolerate fewer failures than it does both before and after the plan. No step leaves two voters where
 *   three are wanted.
 * - A store that is being removed receives no replica. A learner without data is not promoted.
 * - A replica is replaced as down only after its store counts as down.
 */
import { type SchedulerEvent, votersAmong } from "@reefkv/scheduler"
import { formatRegion, metapb, type pdpb, type StoreId } from "@reefkv/wire"
import type { World } from "../world/World.ts"
import type { Checker } from "./Checker.ts"

interface Replica {
  readonly peerId: number
  readonly storeId: StoreId
}
type Started = Extract<SchedulerEvent, { type: "OperatorStarted" }>
type Step = Started["plan"][number]

interface Running {
  readonly operatorId: number
  readonly desc: string
  readonly steps: ReadonlyArray<string>
  readonly plan: ReadonlyArray<Step>
  readonly hadOneVoter: boolean
  /** The time when the operator started, or when a snapshot of its region last made progress. */
  sinceMs: number
  done: number
}

export interface OperatorsOptions {
  readonly maxReplicas: number
  readonly useJointConsensus: boolean
  /** The longest time that an operator may run, including the interval of the scheduler's timer. */
  readonly operatorMaxMs: number
  /** The reason why the replica does not count as down; undefined if it does. */
  readonly whyNotDown: (storeId: StoreId, peerId: number) => string | undefined
  /** True if the store is being removed, or was removed. */
  readonly isLeaving: (storeId: StoreId) => boolean
  /** Returns true if the peer has received its data, and undefined if the peer is not running. */
  readonly hasData: (regionId: number, replica: Replica) => boolean | undefined
}

const { DemotingVoter, IncomingVoter, Learner, Voter } = metapb.PeerRole
const votes = ({ role }: metapb.Peer): boolean => role === Voter || role === IncomingVoter

export class Operators implements Checker {
  started = 0
  private readonly world: World
  private readonly options: OperatorsOptions
  private running = new Map<number, Running>()
  /** Each region and its leader's store, according to the last heartbeat that the scheduler accepted. */
  private regions = new Map<number, { readonly region: metapb.Region; readonly leaderStoreId: StoreId }>()

  constructor(world: World, options: OperatorsOptions) {
    this.world = world
    this.options = options
  }

  /** Forgets all operators and regions, because the scheduler does not persist operators across a restart. */
  onSchedulerStart(): void {
    this.running = new Map()
    this.regions = new Map()
  }

  onRegionHeartbeat({ catchUps, region }: pdpb.RegionHeartbeatRequest): undefined {
    const running = this.running.get(region?.id ?? 0)
    if (running === undefined) return
    for (const { idleMs } of catchUps) running.sinceMs = Math.max(running.sinceMs, this.world.nowMs - idleMs)
  }

  probeScheduler(): void {
    for (const [regionId, { desc, sinceMs }] of this.running) {
      if (this.world.nowMs - sinceMs <= this.options.operatorMaxMs) continue
      this.world.fail(`${desc} of region ${regionId} runs since ${sinceMs.toFixed(0)} ms`)
    }
  }

  onSchedulerEvent(event: SchedulerEvent): void {
    switch (event.type) {
      case "RegionChanged":
        for (const id of event.evictedRegionIds) this.regions.delete(id)
        this.regions.set(event.regionId, { region: event.region, leaderStoreId: event.leaderStoreId })
        return
      case "OperatorStarted": {
        const { regionId, operatorId, desc, steps, plan } = event
        const other = this.running.get(regionId)
        if (other !== undefined) this.world.fail(`region ${regionId} has two operators: ${other.desc} and ${desc}`)
        this.started++
        const hadOneVoter = this.regions.get(regionId)?.region.peers.filter(votes).length === 1
        this.running.set(regionId, { operatorId, desc, steps, plan, hadOneVoter, sinceMs: this.world.nowMs, done: 0 })
        this.judgePlan(event)
        return
      }
      case "OperatorStepSent":
        this.judgeOrder(event)
        return
      case "OperatorStepDone": {
        const running = this.current(event)
        if (running === undefined) return
        const step = running.plan[running.done++]!
        const known = this.regions.get(event.regionId)
        if (known !== undefined && !isDone(step, known.region, known.leaderStoreId)) {
          this.world.fail(
            `"${event.step}" counts as done: ${describe(known.region)}, led by store ${known.leaderStoreId}`
          )
        }
        return
      }
      case "OperatorEnded": {
        const { regionId, operatorId, outcome, desc } = event
        const running = this.running.get(regionId)
        if (running?.operatorId !== operatorId) {
          this.world.fail(`operator ${operatorId} (${desc}) of region ${regionId} ended, but was not running`)
        } else {
          if (outcome === "success" && running.done < running.steps.length) {
            this.world.fail(
              `${desc} of region ${regionId} ended with ${running.done} of ${running.steps.length} steps done`
            )
          }
          this.running.delete(regionId)
        }
      }
    }
  }

  /**
   * Checks a plan that the scheduler made itself; plans for admin requests are skipped. After each step:
   *
   * - The region has at least as many voters as at the start, or at least the configured number.
   * - The region tolerates at least as many failures as at the start or at the end, whichever is less.
   * - If three or more voters are wanted, the region has two voters only if it started with two, or if its only voter
   *   is replaced. Every change from one voter to another needs both for a moment.
   */
  private judgePlan(event: Started): void {
    const { desc, plan, regionId, steps } = event
    const known = this.regions.get(regionId)
    if (known === undefined || !isOwn(desc)) return
    const { region } = known
    const { maxReplicas, useJointConsensus } = this.options
    const votersWanted = votersAmong(maxReplicas)
    const voters = new Set(region.peers.filter(votes).map(({ id }) => id))
    const atStart = voters.size
    const taken = new Set(region.peers.map(({ storeId }) => storeId))
    const isForDown = /^re(place|move-extra)-down-replica$/.test(desc)
    const what = (): string => `${desc} (${steps.join("; ")}) of ${describe(region)}`
    const counts: Array<number> = []
    for (const step of plan) {
      if (isForDown) this.judgeLost(desc, regionId, step)
      switch (step.type) {
        case "addLearner":
          if (taken.has(step.storeId)) this.world.fail(`a store gets a second replica of the region: ${what()}`)
          taken.add(step.storeId)
          break
        case "promoteLearner":
          voters.add(step.peerId)
          break
        case "removePeer":
          voters.delete(step.peerId)
          taken.delete(step.storeId)
          break
        case "enterJoint":
          for (const { peerId } of step.promote) voters.add(peerId)
          for (const { peerId } of step.demote) voters.delete(peerId)
      }
      if (voters.size < Math.min(atStart, votersWanted)) this.world.fail(`only ${voters.size} voters remain: ${what()}`)
      counts.push(voters.size)
    }
    if (voters.size > Math.max(atStart, votersWanted)) this.world.fail(`too many voters, ${voters.size}: ${what()}`)
    const least = Math.min(tolerated(atStart), tolerated(voters.size))
    for (const [at, count] of counts.entries()) {
      if (tolerated(count) < least) this.world.fail(`"${steps[at]}" leaves ${count} voters: ${what()}`)
      // Without joint conf changes the region has two voters for a moment. The next step must promote the third.
      const isShort = !useJointConsensus && plan[at + 1]?.type === "promoteLearner"
      if (count === 2 && atStart !== 2 && !(atStart === 1 && voters.size === 1) && votersWanted > 2 && !isShort) {
        this.world.fail(`"${steps[at]}" leaves two voters, so the failure of one store stops the region: ${what()}`)
      }
    }
  }

  /** A replica must not be replaced as down before its store counts as down. */
  private judgeLost(desc: string, regionId: number, step: Step): void {
    for (const { storeId, peerId } of step.type === "removePeer" ? [step] : []) {
      const wrong = this.options.whyNotDown(storeId, peerId)
      if (wrong !== undefined) this.world.fail(`${desc} of peer ${peerId} of region ${regionId}: ${wrong}`)
    }
  }

  private judgeOrder(event: Extract<SchedulerEvent, { type: "OperatorStepSent" }>): void {
    const { desc, regionId, toStoreId } = event
    const running = this.current(event)
    const step = running?.plan[running.done]
    if (step === undefined) return
    const known = this.regions.get(regionId)
    if (known !== undefined && known.leaderStoreId !== toStoreId) {
      this.world.fail(
        `"${event.step}" is sent to store ${toStoreId}, but store ${known.leaderStoreId} leads region ${regionId}`
      )
    }
    this.judgeLoss(desc, event.step, step, known?.region, running?.hadOneVoter === true)
    const voting = step.type === "promoteLearner" ? [step] : step.type === "enterJoint" ? step.promote : []
    for (const replica of step.type === "addLearner" ? [step] : voting) {
      if (this.options.isLeaving(replica.storeId)) {
        this.world.fail(`${desc}: "${event.step}" of region ${regionId}, but store ${replica.storeId} is being removed`)
      }
    }
    for (const replica of voting) {
      if (this.options.hasData(regionId, replica) === false) {
        this.world.fail(`${desc}: "${event.step}" of region ${regionId}, but peer ${replica.peerId} has no data yet`)
      }
    }
  }

  /**
   * Checks the step against the region's current voters, which may have changed since the plan was made. The replacement
   * of an only voter may go back from two voters to one.
   */
  private judgeLoss(
    desc: string,
    text: string,
    step: Step,
    region: metapb.Region | undefined,
    hadOneVoter: boolean
  ): void {
    if (region === undefined || !isOwn(desc)) return
    const voters = new Set(region.peers.filter(votes).map(({ id }) => id))
    const atStart = hadOneVoter && voters.size === 2 ? 1 : voters.size
    if (step.type === "removePeer") voters.delete(step.peerId)
    else if (step.type === "enterJoint") {
      for (const { peerId } of step.promote) voters.add(peerId)
      for (const { peerId } of step.demote) voters.delete(peerId)
    }
    if (voters.size < Math.min(atStart, votersAmong(this.options.maxReplicas))) {
      this.world.fail(`${desc}: "${text}" leaves ${voters.size} voters of ${describe(region)}`)
    }
  }

  /**
   * Returns the running operator that the event refers to. Fails the run if the operator is not at the event's step.
   */
  private current(event: {
    readonly regionId: number
    readonly operatorId: number
    readonly step: string
  }): Running | undefined {
    const running = this.running.get(event.regionId)
    const at = running?.operatorId === event.operatorId ? running.steps[running.done] : undefined
    if (at === event.step) return running
    this.world.fail(`operator ${event.operatorId} of region ${event.regionId}: "${event.step}" while it is at "${at}"`)
    return undefined
  }
}

/**
 * Returns true for plans that must not reduce the number of voters. Admin requests are exempt. So is the removal of a
 * damaged replica, which precedes the replacement if no other store can receive a new replica.
 */
const isOwn = (desc: string): boolean => !desc.startsWith("admin-") && desc !== "remove-damaged-replica"

/** Number of voters that may fail without the loss of the quorum. */
const tolerated = (voters: number): number => Math.floor((voters - 1) / 2)

const describe = (region: metapb.Region): string =>
  `${formatRegion(region)} with ${region.peers.map(({ id, storeId, role }) => `${id}@${storeId}r${role}`).join(" ")}`

const isDone = (step: Step, region: metapb.Region, leaderStoreId: StoreId): boolean => {
  const peerOf = ({ peerId, storeId }: Replica): metapb.Peer | undefined =>
    region.peers.find((peer) => peer.id === peerId && peer.storeId === storeId)
  const demoted = (replica: Replica): boolean => {
    const role = peerOf(replica)?.role
    return role === undefined || role === Learner || role === DemotingVoter
  }
  switch (step.type) {
    case "addLearner":
      return peerOf(step) !== undefined
    case "promoteLearner":
      return peerOf(step)?.role === Voter
    case "removePeer":
      return peerOf(step) === undefined
    case "enterJoint":
      return (
        step.promote.every((replica) => {
          const peer = peerOf(replica)
          return peer !== undefined && votes(peer)
        }) && step.demote.every(demoted)
      )
    case "leaveJoint":
      return region.peers.every(({ role }) => role === Voter || role === Learner)
    case "transferLeader":
      return leaderStoreId === step.toStoreId
    case "split":
      return true
    case "merge":
      // After a merge the source region is no longer known. This region is still known, so the merge is not done.
      return false
  }
}
