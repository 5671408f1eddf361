/**
 * Decides which faults are injected, and when. A test of an application lasts only milliseconds, so faults at random
 * times would miss it. Faults are therefore aimed at the moments in which programs go wrong: around a commit, between
 * two calls, and while a lease is held.
 *
 * Each call site has its own count of visits, and the chance of a fault falls as that count rises. A call that occurs
 * only once therefore gets faults, just as a loop does.
 *
 * Each seed uses only some kinds of faults, because one kind can hide another. The later seeds add clock skew, and
 * alternate between the multi-step faults of LeftWork and BusyIds. The chances were tuned with the programs in
 * tests/product/mistakes.
 */

import type { BatchedReply, BatchedRequest } from "@reefkv/client"
import { shapeKey } from "@reefkv/database"
import { type Cluster, type Host, type LateEvent, LateRequests, type Rng, type WireTap } from "@reefkv/sim"
import { asksForOnePhase } from "@reefkv/wire"
import type { AppProcess } from "./AppProcess.ts"
import { BusyIds } from "./BusyIds.ts"
import { drawClockLags } from "./clockLags.ts"
import { codec, collectionKeyOf, drawClusterFault, splitAt } from "./clusterFaults.ts"
import type { Driver } from "./Driver.ts"
import { describeTime } from "./describeValue.ts"
import type { Incarnation, Moments, NextStep, OpenBody, OpenCall } from "./Incarnation.ts"
import { LeftWork } from "./LeftWork.ts"
import { type FaultKind, faultKinds, type Plan } from "./Plan.ts"

export type FaultCounts = Record<FaultKind, number> & { lateRequests?: number }
export const noFaults = (): FaultCounts => ({
  kills: 0,
  pauses: 0,
  partitions: 0,
  lostAnswers: 0,
  conflicts: 0,
  cluster: 0,
  clocks: 0
})

/** The most faults of one run, so that the application can finish. */
const faultsMax = 16
/** No further requests are delayed once a run has had this many. */
const lateRequestsMax = 60
/**
 * The longest lease that a pause is made to outlast. It is also the longest time that a partition waits for a call to
 * fail.
 */
const outlastsMsMax = 300_000
/**
 * The mean interval between chances of a fault that needs no call, so that a process can also be hit while it only
 * waits.
 */
const idleMs = 2_000
const lookMs = 100
/**
 * The weight of a pause that outlasts a lease, by the application's next step. Such a pause does harm if the holder has
 * read something before it, and writes after it.
 */
const leaseWeights: Readonly<Record<NextStep, number>> = { read: 0.15, wait: 0.7, write: 0.9 }

/** How long a fault lasts, and the words for that duration in the story. */
interface Length {
  readonly ms: number
  readonly text: string
}

export class Faults implements Moments {
  readonly counts = noFaults()
  /** The processes that faults can hit. There are no faults while it is empty. */
  targets: ReadonlyArray<AppProcess> = []
  total = 0
  /** When the last fault has ended or will end. */
  endMs = 0
  private readonly driver: Driver
  private readonly cluster: Cluster
  private readonly rng: Rng
  private readonly kinds: ReadonlySet<FaultKind>
  /**
   * The main kind of fault for this seed. Its chances are not scaled down, so it is very likely to occur at the first
   * moment that it is aimed at.
   */
  private readonly mainKind: FaultKind | undefined
  /** The factor for the chances of the other kinds. */
  private readonly intensity: number
  private readonly sites = new Map<string, { visits: number; hits: number }>()
  private readonly cutOff = new Set<Host>()
  /** The functions that end the currently active faults. */
  private readonly ends = new Set<() => void>()
  private readonly isOfUser: boolean
  private readonly hasWrongClocks: boolean
  private readonly doWrongClocksAgree: boolean
  private readonly busyIds: BusyIds | undefined
  private readonly leftWork: LeftWork | undefined
  private readonly late: LateRequests | undefined
  private isClusterHit = false

  constructor(
    driver: Driver,
    cluster: Cluster,
    plan: Pick<Plan<unknown>, "doWrongClocksAgree" | "faults" | "hasLateRequests" | "isOfUser">
  ) {
    const { world } = driver
    // Leave out clock skew here. It lasts for the whole run, so it is not aimed at a moment.
    const allowed: ReadonlyArray<FaultKind> = plan.faults.filter((kind) => kind !== "clocks")
    this.isOfUser = plan.isOfUser
    this.driver = driver
    this.cluster = cluster
    this.rng = world.rng("faults")
    // Consecutive seeds rotate through the kinds, so that each kind is the main kind of some seeds. Pauses appear
    // twice, because they have two aims: expired leases and races.
    const rotation = allowed.flatMap((kind) => (kind === "pauses" ? [kind, kind] : [kind]))
    const main = rotation[(world.seed + rotation.length - 1) % rotation.length]
    // The first seeds have one kind each, so that their stories are short.
    const share = world.seed <= rotation.length ? 0 : 0.5
    this.mainKind = main
    this.kinds = new Set(
      faultKinds.filter(
        (kind) => kind !== "clocks" && (this.rng.chance(share) || kind === main) && allowed.includes(kind)
      )
    )
    const adds = (kind: FaultKind): boolean => plan.isOfUser && share > 0 && plan.faults.includes(kind)
    this.hasWrongClocks = adds("clocks")
    this.doWrongClocksAgree = plan.doWrongClocksAgree === true
    this.leftWork = adds("kills") && world.seed % 2 === 0 ? new LeftWork(this) : undefined
    this.busyIds = adds("pauses") && world.seed % 2 === 1 ? new BusyIds(this) : undefined
    this.intensity = this.rng.pick([0.4, 0.6, 0.8])
    cluster.network.hand = ({ from, to }) => (this.cutOff.has(from) || this.cutOff.has(to) ? "lose" : "pass")
    if (plan.hasLateRequests) {
      this.counts.lateRequests = 0
      this.late = new LateRequests(cluster, {
        mayHit: (host) =>
          (this.counts.lateRequests ?? 0) < lateRequestsMax &&
          this.targets.some((target) => target.host === host && this.canHit(target)),
        onEvent: (event, host, text) => this.onLate(event, host, text)
      })
    }
  }

  /** The number of faults that can explain a failed call. */
  get explaining(): number {
    return this.total + (this.counts.lateRequests ?? 0)
  }

  /** Late requests do not count in `total`, because they would leave no room for the other faults. */
  private onLate(event: LateEvent, host: Host, text: string): void {
    const who = this.targets.find((target) => target.host === host)?.name ?? host.name
    const isFault = event !== "lateArrivals"
    if (isFault) this.counts.lateRequests = (this.counts.lateRequests ?? 0) + 1
    this.lastsUntilNow()
    this.driver.tell({ who, text, kind: event, isFault })
  }

  begin(targets: ReadonlyArray<AppProcess>): void {
    this.targets = targets
    this.late?.begin()
    if (this.hasWrongClocks && targets.length > 1) this.setClocks()
    const hasMore = (): boolean => this.kinds.size > 0 && this.targets.length > 0 && this.total < faultsMax
    this.driver.world.repeat(
      () => (hasMore() ? this.rng.between(1, 2 * idleMs) : undefined),
      () => this.hitAny("idle", 0.3)
    )
  }

  /** Ends all faults, and starts no more. */
  calm(): void {
    this.late?.end()
    this.targets = []
    for (const end of this.ends) end()
    this.endMs = this.driver.world.nowMs
  }

  onProgress(incarnation: Incarnation, site: string, next: NextStep): void {
    const target = this.targetOf(incarnation)
    if (target === undefined) return
    const { leaseMs } = incarnation
    if (leaseMs !== undefined && this.draws("pauses", `lease ${site}`, leaseWeights[next])) {
      this.pause(target, this.drawLength(leaseMs))
    } else this.hit(target, site, 0.2)
    // Also give another process a chance of a fault, so that a watcher or a consumer can be hit while other processes
    // are busy.
    this.hitAny("elsewhere", 0.1)
  }

  onSend(incarnation: Incarnation, queue: string, id: string): void {
    this.busyIds?.onSend(incarnation, queue, id)
  }
  delaysResult(incarnation: Incarnation, call: OpenCall): Promise<void> | undefined {
    return this.busyIds?.delaysResult(incarnation, call)
  }
  delaysReturn(incarnation: Incarnation, site: string, body: OpenBody): Promise<void> | undefined {
    return this.leftWork?.delaysReturn(incarnation, site, body) ?? this.busyIds?.delaysReturn(incarnation, body)
  }

  onWorkDone(incarnation: Incarnation, site: string): void {
    const target = this.targetOf(incarnation)
    if (target === undefined) return
    if (this.draws("kills", `done ${site}`, 1)) this.kill(target, "before the database knows that this work is done")
    else if (this.draws("partitions", `done ${site}`, 0.5)) this.partition(target, incarnation.leaseMs)
  }

  onCommitDue(incarnation: Incarnation, site: string): void {
    const target = this.targetOf(incarnation)
    // Pause just before the commit, so that other transactions read the same data meanwhile, even if they began a
    // little later.
    if (target !== undefined && this.draws("pauses", `commit ${site}`, 0.8)) {
      const ms = this.rng.between(100, 1_000)
      this.pause(target, { ms, text: `for ${describeTime(ms)}` })
    }
  }

  drawsConflict(incarnation: Incarnation, site: string): boolean {
    return this.targetOf(incarnation) !== undefined && this.draws("conflicts", site, 1)
  }
  onConflict({ name }: Incarnation): void {
    this.record("conflicts", name, "the commit meets a conflict")
  }

  tapOf(incarnation: Incarnation): WireTap {
    return {
      postpones: (request, send) => mayCommit(request) && this.leftWork?.postpones(incarnation, request, send) === true,
      onRequest: (request) => {
        const target = mayCommit(request) ? this.targetOf(incarnation) : undefined
        if (target === undefined) return
        const { site, text } = committing(incarnation, request)
        if (this.draws("partitions", `request ${site}`, 0.5)) {
          this.cutOffUntilCallsFail("partitions", incarnation, `the commit of ${text} does not reach the cluster`)
        } else if (request.case === "prewrite" && this.draws("cluster", "split", 0.7)) {
          this.split(this.rng.pick(request.value.mutations).key)
        }
      },
      loses: (request, reply) => {
        if (!hasCommitted(request, reply)) return false
        if (this.leftWork?.kills(incarnation, request) === true) return true
        const target = this.targetOf(incarnation)
        if (target === undefined) return false
        const { site, text, weight } = committing(incarnation, request)
        if (this.draws("lostAnswers", site, weight)) {
          this.cutOffUntilCallsFail(
            "lostAnswers",
            incarnation,
            `a store accepts the commit of ${text}, but its answer is lost`
          )
          return true
        }
        if (!this.draws("kills", `commit ${site}`, 0.5 * weight)) return false
        this.kill(target, `after a store has accepted the commit of ${text}`)
        return true
      }
    }
  }

  get nowMs(): number {
    return this.driver.world.nowMs
  }
  mayHit(incarnation: Incarnation): boolean {
    return this.total < faultsMax && this.targetOf(incarnation) !== undefined
  }
  /**
   * Records that a fault is still active now. This matters because the time limit counts from the end of the last
   * fault.
   */
  lastsUntilNow(): void {
    this.endMs = Math.max(this.endMs, this.nowMs)
  }

  /**
   * Kills the process after the current step. Unlike randomly drawn faults, `killAtOnce` and `pauseAtOnce` also hit a
   * protected process.
   */
  killAtOnce(incarnation: Incarnation, when: string): void {
    this.driver.afterStep(() => {
      const target = this.targets.find((one) => one.incarnation === incarnation)
      if (target !== undefined) this.killNow(target, when)
    })
  }
  pauseAtOnce(target: AppProcess, ms: number): void {
    this.driver.afterStep(() => {
      if (target.isRunning) this.pauseNow(target, { ms, text: `for ${describeTime(ms)}` })
    })
  }

  private targetOf({ owner }: Incarnation): AppProcess | undefined {
    return this.targets.find((target) => target === owner && this.canHit(target))
  }
  private canHit(target: AppProcess): boolean {
    const { incarnation } = target
    if (incarnation !== undefined && (this.leftWork ?? this.busyIds)?.protects(incarnation) === true) return false
    return target.isRunning && (!target.hasReturned || target.stays) && !this.cutOff.has(target.host)
  }

  private draws(kind: FaultKind, site: string, weight: number): boolean {
    if (!this.kinds.has(kind) || this.total >= faultsMax) return false
    const key = `${kind} ${site}`
    const { hits, visits } = this.sites.get(key) ?? { hits: 0, visits: 0 }
    // Make repeated hits at one call site much less likely. The same fault in each retry of a call would use up the
    // attempts of a correct program.
    const repeats = site === "idle" || site === "elsewhere" ? 1 : 1 / (1 + hits) ** 3
    const isHit = this.rng.chance(
      weight * this.intensityOf(kind) * repeats * (3 / (3 + visits)) * (4 / (4 + this.total))
    )
    this.sites.set(key, { hits: hits + Number(isHit), visits: visits + 1 })
    return isHit
  }

  /**
   * The factor for the chances of a kind. Other kinds are less likely until the main kind has occurred, so that they do
   * not preempt it.
   */
  private intensityOf(kind: FaultKind): number {
    const { counts, intensity, mainKind } = this
    if (mainKind === undefined || kind === mainKind) return 1
    return counts[mainKind] === 0 ? intensity / 2 : intensity
  }

  private hitAny(site: string, weight: number): void {
    if (this.targets.length === 0) return
    const target = this.rng.pick(this.targets)
    if (this.canHit(target)) this.hit(target, site, weight)
  }

  private hit(target: AppProcess, site: string, weight: number): void {
    const leaseMs = target.incarnation?.leaseMs
    if (this.draws("kills", site, weight)) this.kill(target)
    else if (this.draws("pauses", site, weight / 2)) this.pause(target, this.drawLength(leaseMs))
    else if (this.draws("partitions", site, weight / 2)) this.partition(target, leaseMs)
    else if (!this.isClusterHit && this.draws("cluster", site, weight)) this.hitCluster()
  }

  private kill(target: AppProcess, when?: string): void {
    this.afterStep(target, () => this.killNow(target, when))
  }
  private killNow(target: AppProcess, when: string | undefined): void {
    const call = [...(target.incarnation?.calls ?? [])].at(-1)
    const during = when ?? (call === undefined ? undefined : `during ${call.text}`)
    this.record("kills", target.name, during === undefined ? "killed" : `killed ${during}`)
    target.restart()
  }

  private pause(target: AppProcess, length: Length): void {
    this.afterStep(target, () => this.pauseNow(target, length))
  }
  private pauseNow(target: AppProcess, { ms, text }: Length): void {
    this.record("pauses", target.name, `paused ${text}`)
    target.host.pause()
    this.endAfter(ms, () => {
      this.driver.tell({ who: target.name, text: "continues after the pause" })
      target.host.resume()
    })
  }

  private partition(target: AppProcess, leaseMs: number | undefined): void {
    const { ms, text } = this.drawLength(leaseMs)
    this.afterStep(target, () => {
      this.record("partitions", target.name, `cut off from the cluster ${text}`)
      this.cutOff.add(target.host)
      this.endAfter(ms, () => this.cutOff.delete(target.host))
    })
  }

  /**
   * Partitions the process from the cluster until its pending commits have failed. The client retries a commit until
   * its deadline, so the application would never notice a shorter partition.
   */
  private cutOffUntilCallsFail(kind: FaultKind, incarnation: Incarnation, text: string): void {
    const { world } = this.driver
    const { host } = incarnation.owner
    const { generation } = host
    const waiting = [...incarnation.calls].filter(({ commits }) => commits)
    const lastMs = world.nowMs + (waiting.length === 0 ? this.drawLength(undefined).ms : outlastsMsMax)
    const look = (): void => {
      const haveFailed = waiting.length > 0 && !waiting.some((call) => incarnation.calls.has(call))
      const isOver = haveFailed || world.nowMs >= lastMs || host.generation !== generation || this.targets.length === 0
      if (isOver) this.cutOff.delete(host)
      else this.endAfter(lookMs, look)
    }
    this.record(kind, incarnation.name, text)
    this.cutOff.add(host)
    this.endAfter(lookMs, look)
  }

  /**
   * Splits a region near the key. For a user's application, the split is at the start of the key's collection: after a
   * split inside a collection, the run would depend on the random ids of its rows.
   */
  private split(key: Uint8Array): void {
    const collection = collectionKeyOf(key)
    if (!this.isOfUser) splitAt(this.cluster, key)
    else if (collection !== undefined) splitAt(this.cluster, codec.encodeKey(collection))
    else return
    this.record("cluster", "cluster", "a region splits")
  }

  /**
   * Skews the clocks of the processes. This does not count in `total`, because it explains no failed call, and must not
   * change the chances of other faults.
   */
  private setClocks(): void {
    const { driver, targets } = this
    const lags = drawClockLags(driver.world, targets.length, this.doWrongClocksAgree)
    this.counts.clocks++
    for (const [at, { host, name }] of targets.entries()) {
      const ms = lags[at] ?? 0
      if (ms === 0) continue
      host.wallSkewMs = -ms
      driver.tell({ who: name, text: `its clock is ${describeTime(ms)} behind`, kind: "clocks", isFault: true })
    }
  }

  private hitCluster(): void {
    this.isClusterHit = true
    const ms = this.rng.between(100, 5_000)
    this.driver.afterStep(() => {
      const { end, text } = drawClusterFault(this.cluster, this.rng, this.cutOff)
      this.record("cluster", "cluster", `${text} for ${describeTime(ms)}`)
      this.endAfter(ms, () => {
        end()
        this.isClusterHit = false
      })
    })
  }

  private drawLength(leaseMs: number | undefined): Length {
    const outlasts = leaseMs !== undefined && leaseMs <= outlastsMsMax
    const ms = outlasts
      ? leaseMs + this.rng.between(1_000, 5_000)
      : this.rng.between(20, this.rng.pick([500, 5_000, 25_000]))
    const beyond = outlasts ? `, which is longer than its lease of ${describeTime(leaseMs)}` : ""
    return { ms, text: `for ${describeTime(ms)}${beyond}` }
  }

  /**
   * Begins a fault after the current step, if the process can still be hit. It may have returned or crashed in the rest
   * of its step, or another fault may have hit it.
   */
  private afterStep(target: AppProcess, begin: (incarnation: Incarnation) => void): void {
    const { incarnation } = target
    this.driver.afterStep(() => {
      if (incarnation !== undefined && target.incarnation === incarnation && this.canHit(target)) begin(incarnation)
    })
  }

  private endAfter(ms: number, stop: () => void): void {
    const { world } = this.driver
    const end = (): void => {
      if (this.ends.delete(end)) stop()
    }
    this.ends.add(end)
    this.endMs = Math.max(this.endMs, world.nowMs + ms)
    world.after(ms, undefined, end)
  }

  record(kind: FaultKind, who: string, text: string): void {
    this.total++
    this.counts[kind]++
    this.lastsUntilNow()
    this.driver.tell({ who, text, kind, isFault: true })
  }
}

/**
 * Guesses the application's call to which a commit belongs. The database's own commits, such as lease renewals, get a
 * lower weight, and so fewer faults.
 */
const committing = ({ calls }: Incarnation, request: BatchedRequest) => {
  // The first write to a collection first commits the collection's shape. Treat that as a separate call site, so that
  // the write's own commit still gets its faults.
  if (writesShape(request)) return { site: "shape", text: "the shape of a collection", weight: 0.05 }
  const open = [...calls].filter(({ commits, body }) => commits && body === undefined)
  const [call] = open
  if (call === undefined) return { site: "background", text: "background work", weight: 0.3 }
  return { site: call.site, text: open.length === 1 ? call.text : `one of ${open.length} calls`, weight: 1 }
}

const writesShape = (request: BatchedRequest): boolean =>
  request.case === "prewrite" && request.value.mutations.some(({ key }) => isShapeKey(codec.decodeKey(key)))

/**
 * Whether this is the key of a collection's shape. It compares the bytes after the collection's name, which ends with a
 * zero byte, because a key of `raw.transaction` may not be decodable as a tuple.
 */
const isShapeKey = (key: Uint8Array): boolean =>
  Buffer.from(shapeKey("").subarray(1)).equals(key.subarray(key.indexOf(0)))

const rawWrites: ReadonlyArray<string> = ["rawPut", "rawBatchPut", "rawDelete", "rawBatchDelete", "rawDeleteRange"]

const mayCommit = (request: BatchedRequest): boolean => {
  if (request.case === "prewrite") return asksForOnePhase(request.value) || request.value.useAsyncCommit
  return request.case === "commit" || rawWrites.includes(request.case)
}

const hasCommitted = (request: BatchedRequest, reply: BatchedReply): boolean => {
  if (!mayCommit(request) || ("regionError" in reply.value && reply.value.regionError !== undefined)) return false
  if (reply.case === "commit") return reply.value.error === undefined
  if (reply.case !== "prewrite") return true
  const { errors, minCommitTs, onePcCommitTs } = reply.value
  return errors.length === 0 && (onePcCommitTs !== 0n || minCommitTs !== 0n)
}
