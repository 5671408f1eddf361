/**
 * A fault: any request may take effect at any later time, and more than once. Any client may stand still.
 *
 * The fault comes in episodes, of which each host has at most one at a time:
 *
 * 1. One request of the host is held. Its connection breaks, or the host waits in vain. The host retries and continues.
 * 2. Some of the host's next requests are held too.
 * 3. A client is then often paused or stalled, for longer than its locks live. A stalled client runs, but all its
 *    requests are held.
 * 4. The held requests arrive: during the pause, after it, or after a random delay.
 *
 * A held request of a transaction may also arrive at once, and so arrive twice. Raw writes and requests to the scheduler
 * have no id by which a server could recognize a copy, so only the retries of their sender repeat them.
 */
import { services } from "@reefkv/wire"
import type { Cluster } from "../cluster/Cluster.ts"
import type { Host } from "../world/Host.ts"
import type { Rng } from "../world/Rng.ts"
import type { Frame } from "./Network.ts"

export type LateEvent = "lateRequests" | "repeatedRequests" | "lateArrivals" | "pausedClients" | "stalledClients"

export interface LateOptions {
  /** Returns false if no episode may begin on this host now. */
  readonly mayHit: (host: Host) => boolean
  readonly onEvent: (event: LateEvent, host: Host, text: string) => void
}

/** Requests that add locks or values, and requests that change or remove them. All others count as reads. */
const creating = /^(KvPessimisticLock|KvPrewrite|Raw\w*(Put|Delete|DeleteRange|Swap))$/
const changing = /^(KvCommit|K[Vv]\w+Rollback|KvResolveLock|KvCheck\w+|KvCleanup|KvTxnHeartBeat|KvDeleteRange)$/
/** The chance that a request begins an episode. */
const chances = { creating: 0.3, changing: 0.03, reading: 0.003 }
/** Each seed scales the chance of each method by one of these, so that frequent methods do not hide the others. */
const emphases = [0.02, 0.2, 1]
/** The share of a transaction's held requests that also arrive at once. */
const repeats = 0.25
/** Locks live for 3 s, and calls time out after 15 s. */
const beyondLocksMs = [3_300, 5_000] as const
const beyondCallsMs = [15_500, 17_000] as const
const delayMsMax = 10_000
/** The most requests that one episode holds. A stalled client loses further requests. */
const heldMax = 32
/** The most clients that stand still at the same time. The harm needs rivals that run. */
const stoppedMax = 2

const ofScheduler: ReadonlySet<string> = new Set(Object.values(services.PD.methods).map(({ name }) => name))

interface Episode {
  readonly held: Array<Frame>
  /** The chance that a further request is held. */
  readonly share: number
  /** How many more writing requests the host sends before step 3. */
  writesLeft: number
  phase: "holding" | "paused" | "stalled" | "over"
}

export class LateRequests {
  private readonly cluster: Cluster
  private readonly options: LateOptions
  private readonly rng: Rng
  private readonly chanceOfMethod = new Map<string, number>()
  private readonly episodes = new Map<Host, Episode>()
  /** The steps that wait for their time, in the order in which they were planned. */
  private readonly planned = new Set<() => void>()
  private readonly pausedMs = new Map<Host, number>()
  private isOver = false

  constructor(cluster: Cluster, options: LateOptions) {
    this.cluster = cluster
    this.options = options
    this.rng = cluster.world.rng("late requests")
  }

  begin(): void {
    if (!this.isOver) this.cluster.network.takes = (frame) => this.takes(frame)
  }

  /** Sends all held requests, resumes all clients, and holds no requests until the next `begin`. */
  stop(): void {
    this.cluster.network.takes = undefined
    for (const step of this.planned) step()
  }

  /** Stops for good. */
  end(): void {
    this.isOver = true
    this.stop()
  }

  /** The total length of the host's pauses that have ended. */
  pausedMsOf(host: Host): number {
    return this.pausedMs.get(host) ?? 0
  }

  private takes(frame: Frame): boolean {
    const { from, label } = frame
    // Snapshots, feeds and deadlock detection are streams, whose messages keep their order.
    if (frame.request === undefined || !(label.startsWith("/") || ofScheduler.has(label))) return false
    const method = label.slice(label.lastIndexOf("/") + 1)
    const episode = this.episodes.get(from)
    if (episode === undefined) {
      if (!this.options.mayHit(from) || !this.rng.chance(this.chanceOf(method))) return false
      this.hold(this.beginEpisode(from), frame, method)
      return true
    }
    if (episode.phase !== "holding") {
      if (episode.held.length < heldMax) episode.held.push(frame)
      return true
    }
    if (!creating.test(method) && !changing.test(method)) return false
    if (episode.writesLeft-- === 0) return this.standStill(episode, frame)
    if (!this.rng.chance(episode.share)) return false
    this.hold(episode, frame, method)
    return true
  }

  private chanceOf(method: string): number {
    const known = this.chanceOfMethod.get(method)
    if (known !== undefined) return known
    const kind = creating.test(method) ? "creating" : changing.test(method) ? "changing" : "reading"
    const chance = chances[kind] * this.cluster.world.rng(`late ${method}`).pick(emphases)
    this.chanceOfMethod.set(method, chance)
    return chance
  }

  private beginEpisode(host: Host): Episode {
    const { rng } = this
    const writesLeft = rng.pick([0, 1, 1, 1, 2, 2, 3, 3, 4, 6, 8])
    const episode: Episode = { held: [], share: rng.pick([0, 0, 0.3, 0.5]), writesLeft, phase: "holding" }
    this.episodes.set(host, episode)
    // The host may never send enough requests to reach step 3.
    this.after(rng.between(1_000, delayMsMax), () => {
      if (episode.phase !== "holding") return
      this.close(host, episode)
      this.deliver(episode)
    })
    return episode
  }

  private hold(episode: Episode, frame: Frame, method: string): void {
    const { cluster, options, rng } = this
    const { from, onReset } = frame
    const isRepeated = method.startsWith("K") && rng.chance(repeats)
    if (isRepeated) options.onEvent("repeatedRequests", from, `its request ${method} will arrive twice`)
    else options.onEvent("lateRequests", from, `its request ${method} is delayed`)
    episode.held.push(frame)
    // A client relies on the refusal of a prewrite, and no connection both answers a request and repeats it later. So
    // the connection of a repeated prewrite always breaks.
    const breaks = isRepeated ? method === "KvPrewrite" || rng.chance(0.5) : rng.chance(0.8)
    cluster.world.after(0, from, () => {
      if (breaks) onReset?.run()
      if (isRepeated) cluster.network.carry(frame)
    })
  }

  /** Steps 3 and 4. They begin just before the host sends `next`. Returns true if `next` is held. */
  private standStill(episode: Episode, next: Frame): boolean {
    const { options, rng } = this
    const { from } = next
    const kind = this.mayStop(from) ? rng.pick(["none", "paused", "paused", "stalled"] as const) : "none"
    if (kind === "none") {
      this.close(from, episode)
      this.after(rng.double() * rng.pick([20, 100, 1_000, delayMsMax]), () => this.deliver(episode))
      return false
    }
    const [leastMs, mostMs] = rng.chance(0.05) ? beyondCallsMs : beyondLocksMs
    const ms = rng.between(leastMs, mostMs)
    const arrivalMs = rng.pick([ms - rng.between(10, 100), ms - 50, rng.double() * ms, ms + rng.between(1, 300)])
    const { generation } = from
    const sinceMs = this.cluster.world.nowMs
    const text = `for ${(ms / 1_000).toFixed(1)} s`
    const earlier = { held: episode.held.splice(0) }
    episode.phase = kind
    episode.held.push(next)
    if (kind === "paused") {
      options.onEvent("pausedClients", from, `paused ${text}`)
      this.after(0, () => from.generation === generation && from.pause())
    } else options.onEvent("stalledClients", from, `its requests are delayed ${text}`)
    this.after(arrivalMs, () => this.deliver(earlier))
    this.after(ms, () => {
      this.close(from, episode)
      if (kind !== "paused" || from.generation !== generation) return
      this.pausedMs.set(from, this.pausedMsOf(from) + this.cluster.world.nowMs - sinceMs)
      from.resume()
    })
    this.after(ms + (rng.chance(0.7) ? 0 : rng.between(1, 300)), () => this.deliver(episode))
    return true
  }

  /** Only clients stand still here. The workloads have their own pauses for servers. */
  private mayStop(host: Host): boolean {
    const { clients, scheduler, stores } = this.cluster
    if (scheduler.hosts.includes(host) || stores.some((store) => store.host === host)) return false
    // All simple clients share one host, so its pause leaves no rival.
    if (host === clients && this.rng.chance(0.95)) return false
    return [...this.episodes.values()].filter(({ phase }) => phase !== "holding").length < stoppedMax
  }

  private close(host: Host, episode: Episode): void {
    if (this.episodes.get(host) === episode) this.episodes.delete(host)
    episode.phase = "over"
  }

  /** Sends the held requests, usually in their order and far enough apart to keep it. */
  private deliver({ held }: Pick<Episode, "held">): void {
    const { network } = this.cluster
    const frames = this.rng.chance(0.8) ? held.splice(0) : this.rng.shuffle(held.splice(0))
    for (const [i, frame] of frames.entries()) {
      this.after(i * network.faults.latencyMaxMs, () => {
        const method = frame.label.slice(frame.label.lastIndexOf("/") + 1)
        this.options.onEvent("lateArrivals", frame.from, `its delayed request ${method} is sent on`)
        network.carry(frame)
      })
    }
  }

  private after(ms: number, run: () => void): void {
    const step = (): void => {
      if (this.planned.delete(step)) run()
    }
    this.planned.add(step)
    this.cluster.world.after(ms, undefined, step)
  }
}
