/**
 * Late and repeated Raft messages, between stores and between the members of the scheduler group.
 *
 * - `replay` delivers an earlier message again, however old it is. The sender and the receiver may have restarted since,
 *   and their link may be cut. Messages are kept by kind, and each kind is equally likely, so that the many heartbeats do
 *   not hide the rare votes.
 * - `stall` keeps matching messages back, and delivers them in their order when the stall ends.
 *
 * Snapshots are streams, and are not repeated.
 */
import type { raft_serverpb } from "@reefkv/wire"
import type { Host } from "../world/Host.ts"
import type { Rng } from "../world/Rng.ts"
import type { World } from "../world/World.ts"
import type { Network } from "./Network.ts"
import { RaftFrame } from "./storeTransport.ts"

type Message = raft_serverpb.RaftMessage

/** The number of messages that are kept of each kind for each receiver. A new message replaces a random one. */
const keptMax = 12
/** The maximum number of frames in one stall. Later messages are lost, as with a full send buffer. */
const stalledMax = 500
/** The maximum number of earlier messages of the same peer that arrive before a replayed message. */
const precedingMax = 3

interface Sent {
  readonly frame: RaftFrame
  readonly message: Message
  /** The last messages between the same two peers before this one, oldest first. */
  readonly preceding: ReadonlyArray<Message>
}
interface Stall {
  readonly matches: (message: Message, from: Host, to: Host) => boolean
  readonly frames: Array<RaftFrame>
}

export class LateMessages {
  replays = 0
  private readonly world: World
  private readonly network: Network
  private readonly rng: Rng
  /** The kept messages by receiver and kind. */
  private readonly kept = new Map<Host, Map<number, Array<Sent>>>()
  /** The last messages by the ids of their sending and their receiving peer. */
  private readonly latest = new Map<number, Map<number, ReadonlyArray<Message>>>()
  private readonly stalls = new Set<Stall>()

  constructor(world: World, network: Network) {
    this.world = world
    this.network = network
    this.rng = world.rng("late messages")
    network.takes = (frame) => frame instanceof RaftFrame && this.takes(frame)
  }

  /** A number for the message's type. A rejection is a kind of its own. */
  static kindOf({ extraMsg, isTombstone, message }: Message): number {
    if (message !== undefined) return 2 * message.msgType + (message.reject ? 1 : 0)
    return isTombstone ? -1 : extraMsg === undefined ? -2 : -3 - extraMsg.type
  }

  /** Delivers an earlier message to this host again, half of the time after the messages that preceded it. */
  replay(to: Host): void {
    const { rng, world } = this
    const kinds = this.kept.get(to)
    if (kinds === undefined || to.phase === "down") return
    const { frame, message, preceding } = rng.pick(rng.pick([...kinds.values()]))
    const again = frame.with(rng.chance(0.5) ? [message] : [...preceding.slice(rng.below(precedingMax)), message])
    this.replays++
    world.log(`${frame.from.name}>${to.name} again ${again.label}`)
    to.receive(again.deliver)
  }

  /**
   * Keeps the matching messages back. Returns the function that ends the stall. If `isDelivered` is false, the messages
   * can only arrive by `replay`.
   */
  stall(matches: Stall["matches"]): (isDelivered: boolean) => void {
    const stall: Stall = { matches, frames: [] }
    this.stalls.add(stall)
    return (isDelivered) => {
      this.stalls.delete(stall)
      if (isDelivered) for (const frame of stall.frames.splice(0)) this.network.carry(frame)
    }
  }

  private takes(frame: RaftFrame): boolean {
    for (const message of frame.messages) this.keep(frame, message)
    let passing = frame.messages
    for (const { frames, matches } of this.stalls) {
      const stalled = passing.filter((one) => matches(one, frame.from, frame.to))
      if (stalled.length === 0) continue
      if (frames.length < stalledMax) frames.push(frame.with(stalled))
      passing = passing.filter((one) => !stalled.includes(one))
    }
    if (passing === frame.messages) return false
    if (passing.length > 0) this.network.carry(frame.with(passing))
    return true
  }

  private keep(frame: RaftFrame, message: Message): void {
    const ofSender = this.latest.getOrInsertComputed(
      message.fromPeer?.id ?? 0,
      () => new Map<number, ReadonlyArray<Message>>()
    )
    const toId = message.toPeer?.id ?? 0
    // Keep-alive messages belong to no peer.
    const preceding = toId === 0 ? [] : (ofSender.get(toId) ?? [])
    ofSender.set(toId, [...preceding.slice(1 - precedingMax), message])
    const kinds = this.kept.getOrInsertComputed(frame.to, () => new Map<number, Array<Sent>>())
    const kept = kinds.getOrInsertComputed(LateMessages.kindOf(message), (): Array<Sent> => [])
    // The first slot is never replaced, so that the oldest message of a frequent kind can still arrive.
    kept[kept.length < keptMax ? kept.length : this.rng.between(1, keptMax - 1)] = { frame, message, preceding }
  }
}
