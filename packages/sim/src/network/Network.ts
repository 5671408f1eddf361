/**
 * The network between the hosts. Frames contain encoded bytes, and arrive as events of the receiving host.
 *
 * The faults are loss, duplication, latency with rare long delays, reordering, one-way cuts, slow links, limited
 * bandwidth and connection resets. The nemesis (the fault injector) can change them at any time.
 *
 * - A cut is checked both when a frame is sent and when it arrives, so frames in flight are lost too. With
 *   `resendsAfterCuts`, datagrams wait for the end of the cut instead.
 * - A frame for a host that is down is lost. The sender may be notified, as with a refused connection.
 * - A reset loses all frames in flight between two hosts, and notifies the callers that wait for an answer.
 */
import type { Host } from "../world/Host.ts"
import type { Rng } from "../world/Rng.ts"
import { markAlso } from "../world/Trace.ts"
import type { World } from "../world/World.ts"

/**
 * Faults of the whole network. The initial values are drawn from the seed, and the nemesis changes them during a run.
 */
export interface NetworkFaults {
  latencyMinMs: number
  latencyMaxMs: number
  /** Share of frames lost. */
  loss: number
  /** Share of datagrams that arrive twice. For requests, see LateRequests.ts. */
  duplication: number
  /** Share of frames with a long latency, of at most `longMs`. */
  long: number
  longMs: number
  /** Datagrams of one link may overtake each other. */
  reorder: boolean
}

export interface Frame {
  readonly from: Host
  readonly to: Host
  /** `label` is the frame's text in the trace, and `mark` is a hash of the frame. See Trace.addMarked. */
  readonly label: string
  readonly mark: number
  /** `stream` frames keep their order. `datagram` frames can be duplicated and, with `reorder`, change their order. */
  readonly kind: "stream" | "datagram" | "call"
  /** The bytes of a request, for workloads that look into it. */
  readonly request?: Uint8Array
  /** The bytes of a response, for workloads that inspect responses. */
  readonly answer?: Uint8Array
  /** The frame's size in bytes on a link with limited bandwidth. Default: the length of `request`. */
  readonly size?: number
  /** Runs on the receiving host. */
  readonly deliver: () => void
  /** Runs on the sending host if the receiving host is down. */
  readonly onRefused?: (() => void) | undefined
  /**
   * Runs on the host that waits for the answer if the connection is reset. The call may or may not have been executed.
   */
  readonly onReset?: { readonly host: Host; readonly run: () => void } | undefined
}

/** A workload's decision about a frame. A frame on `hold` is sent by `release`. */
export type Hand = "pass" | "lose" | "hold"

/** The maximum number of frames that may be held at the same time. */
const heldMax = 1_000
/** The maximum number of frames that wait for the end of a cut. Later frames are lost, as with a full send buffer. */
const behindCutsMax = 2_000
/** The maximum number of frames in flight. A higher number indicates a leak in the store or in the simulator. */
const inFlightMax = 20_000
/** A link with limited bandwidth drops a frame that would wait for longer than this, as a router with a full queue does. */
const queueMsMax = 2_000
/** The overhead of each frame on a link with limited bandwidth. */
const headerBytes = 10

export class Network {
  readonly faults: NetworkFaults
  readonly counts = { sent: 0, delivered: 0, lost: 0, cut: 0, doubled: 0, refused: 0, reset: 0 }
  /**
   * A hook with which a workload passes, drops or holds each frame when it is sent. A held call can time out for its
   * caller.
   */
  hand: ((frame: Frame) => Hand) | undefined
  /** Returns true for a frame that LateRequests.ts or LateMessages.ts holds, and later passes to `carry`. */
  takes: ((frame: Frame) => boolean) | undefined
  /** Set by workloads that add to the latency of single frames. */
  delayMsOf: ((frame: Frame) => number) | undefined
  /** If true, `heal` delivers the datagrams that a cut has stopped, as a TCP connection that outlasts the cut does. */
  resendsAfterCuts = false
  private readonly behindCuts: Array<Frame> = []
  private readonly held: Array<Frame> = []
  private readonly world: World
  private readonly rng: Rng
  private readonly cuts = new Set<Link>()
  private readonly slow = new Map<Link, number>()
  /** The links with limited bandwidth. Each has one queue for all its frames, which becomes empty at `freeAtMs`. */
  private readonly narrow = new Map<Link, { readonly bytesPerSecond: number; freeAtMs: number }>()
  /** Number of resets per link. */
  private readonly resets = new Map<Link, number>()
  private readonly lastArrivalMs = new Map<Link, number>()
  private inFlight = 0

  constructor(world: World, faults: NetworkFaults) {
    this.world = world
    this.faults = faults
    this.rng = world.rng("network")
  }

  cut(from: Host, to: Host): void {
    if (from === to || from.machine !== to.machine) this.cuts.add(linkOf(from, to))
  }
  /** Cuts all links between hosts of different sides. */
  partition(sides: ReadonlyArray<ReadonlyArray<Host>>): void {
    for (const here of sides) {
      for (const there of sides) {
        if (here !== there) for (const a of here) for (const b of there) this.cut(a, b)
      }
    }
  }
  heal(): void {
    this.cuts.clear()
    this.slow.clear()
    this.narrow.clear()
    for (const frame of this.behindCuts.splice(0)) this.carry(frame)
  }
  /** Breaks the connections between two hosts. Later frames use new connections. */
  reset(a: Host, b: Host): void {
    for (const link of [linkOf(a, b), linkOf(b, a)]) this.resets.set(link, this.resetsOf(link) + 1)
  }
  /** Adds to the latency of one direction. */
  slowDown(from: Host, to: Host, ms: number): void {
    this.slow.set(linkOf(from, to), ms)
  }
  /** Limits the bandwidth of one direction. Undefined removes the limit. */
  limitBandwidth(from: Host, to: Host, bytesPerSecond: number | undefined): void {
    const link = linkOf(from, to)
    if (bytesPerSecond === undefined) this.narrow.delete(link)
    else this.narrow.set(link, { bytesPerSecond, freeAtMs: this.narrow.get(link)?.freeAtMs ?? 0 })
  }
  /** Returns the bandwidth of one direction in bytes per second, or undefined if it is not limited. */
  bandwidthOf(from: Host, to: Host): number | undefined {
    return this.narrow.get(linkOf(from, to))?.bytesPerSecond
  }
  isCut(from: Host, to: Host): boolean {
    return this.cuts.size > 0 && this.cuts.has(linkOf(from, to))
  }

  /** Number of frames on hold. */
  get holding(): number {
    return this.held.length
  }
  /** Sends the frames on hold, in their order: all of them, or those for which `which` returns true. */
  release(which: (frame: Frame) => boolean = () => true): void {
    const held = this.held.splice(0)
    for (const frame of held) {
      if (which(frame)) this.carry(frame)
      else this.held.push(frame)
    }
  }

  send(frame: Frame): void {
    const { rng, faults } = this
    this.counts.sent++
    const hand = this.hand?.(frame) ?? "pass"
    if (hand === "hold") {
      this.held.push(frame)
      if (this.held.length > heldMax) this.world.fail(`more than ${heldMax} frames are held`)
      return
    }
    if (hand === "lose") {
      this.counts.lost++
      return
    }
    if (this.isCut(frame.from, frame.to)) {
      this.stopAtCut(frame)
      return
    }
    if (this.takes?.(frame) === true) return
    if (rng.chance(faults.loss)) {
      this.counts.lost++
      return
    }
    this.carry(frame)
    if (frame.kind === "datagram" && rng.chance(faults.duplication)) {
      this.counts.doubled++
      this.carry(frame)
    }
  }

  /** Puts a frame on its link, without the hooks and the losses of `send`. */
  carry(frame: Frame): void {
    const { world } = this
    const link = linkOf(frame.from, frame.to)
    let leavesMs = world.nowMs
    const narrow = this.narrow.size > 0 ? this.narrow.get(link) : undefined
    if (narrow !== undefined) {
      if (narrow.freeAtMs - world.nowMs > queueMsMax) {
        this.counts.lost++
        return
      }
      const bytes = headerBytes + (frame.size ?? frame.request?.length ?? 0)
      leavesMs = Math.max(leavesMs, narrow.freeAtMs) + (1_000 * bytes) / narrow.bytesPerSecond
      narrow.freeAtMs = leavesMs
    }
    let atMs = leavesMs + this.latencyMs() + (this.delayMsOf?.(frame) ?? 0)
    if (this.slow.size > 0) atMs += this.slow.get(link) ?? 0
    if (frame.kind === "stream" || (frame.kind === "datagram" && !this.faults.reorder)) {
      atMs = Math.max(atMs, (this.lastArrivalMs.get(link) ?? 0) + 0.001)
      this.lastArrivalMs.set(link, atMs)
    }
    const resets = this.resetsOf(link)
    if (++this.inFlight > inFlightMax) world.fail(`more than ${inFlightMax} frames are under way`)
    world.at(atMs, undefined, () => {
      this.inFlight--
      if (this.resetsOf(link) === resets) this.arrive(frame)
      else this.tear(frame)
    })
  }

  private arrive(frame: Frame): void {
    const { world, counts } = this
    const { from, to } = frame
    if (this.isCut(from, to)) {
      this.stopAtCut(frame)
      return
    }
    if (to.phase === "down") {
      counts.refused++
      const { onRefused } = frame
      if (onRefused !== undefined && !this.isCut(to, from)) {
        world.after(this.latencyMs(), from, onRefused)
      }
      return
    }
    counts.delivered++
    world.logMarked(markAlso(frame.mark, linkOf(from, to)), () => `${from.name}>${to.name} ${frame.label}`)
    to.receive(frame.deliver)
  }

  private stopAtCut(frame: Frame): void {
    this.counts.cut++
    if (this.resendsAfterCuts && frame.kind === "datagram" && this.behindCuts.length < behindCutsMax)
      this.behindCuts.push(frame)
  }

  private tear({ from, onRefused, onReset }: Frame): void {
    this.counts.reset++
    if (onReset !== undefined) this.world.after(0, onReset.host, onReset.run)
    else if (onRefused !== undefined) this.world.after(0, from, onRefused)
  }

  private resetsOf(link: Link): number {
    return this.resets.size === 0 ? 0 : (this.resets.get(link) ?? 0)
  }
  private latencyMs(): number {
    const { rng, faults } = this
    if (rng.chance(faults.long)) return rng.between(faults.latencyMaxMs, faults.longMs)
    return faults.latencyMinMs + rng.double() * (faults.latencyMaxMs - faults.latencyMinMs)
  }
}

/** One direction between two machines, as a number. */
type Link = number
/** A world has fewer hosts than this. */
const hostsMax = 4_096
const linkOf = (from: Host, to: Host): Link => from.machine * hostsMax + to.machine
