/**
 * Drops, holds back and records individual Raft messages between stores, and breaks or holds back snapshots. Several
 * filters can be active at the same time. The first filter that matches a message decides what happens to it.
 */
import { decode, encode, eraftpb, raft_serverpb } from "@reefkv/wire"
import type { SimStore } from "../cluster/SimStore.ts"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"
import type { SnapshotGate, Wires } from "./storeTransport.ts"

export type MessageTest = (message: raft_serverpb.RaftMessage, from: SimStore, to: SimStore) => boolean
export type SnapshotTest = (head: raft_serverpb.RaftMessage, from: SimStore, to: SimStore) => SnapshotGate | undefined

export interface Losing {
  /** Messages lost so far. */
  count: number
  end(): void
}
export interface Holding {
  /** Messages held now. */
  readonly count: number
  /** Delivers the held messages in their order, and stops holding messages. */
  release(): void
  /** Like `release`, but each receiving store gets all its messages in one iteration of its event loop. */
  releaseTogether(): void
  /** Drops the held messages, and stops holding messages. */
  drop(): void
}
export interface Recording {
  /** Messages recorded so far. */
  readonly count: number
  /** Delivers all recorded messages again, in their original order. */
  deliver(): void
  end(): void
}
export interface Gating {
  /**
   * The number of decisions that the test has made. A held snapshot counts several times, because the test is polled
   * until the snapshot is released.
   */
  asked: number
  end(): void
}

const { MessageType } = eraftpb
export const typeOf = ({ message }: raft_serverpb.RaftMessage): eraftpb.MessageType | undefined => message?.msgType
export const isVote: MessageTest = (message) => {
  const type = typeOf(message)
  return type === MessageType.MsgRequestVote || type === MessageType.MsgRequestPreVote
}
export const isAppend: MessageTest = (message) => typeOf(message) === MessageType.MsgAppend

/** The maximum number of messages that a scenario may hold or record. */
const heldMax = 10_000

/** The parts of the cluster that are used here. */
interface Around {
  readonly world: World
  readonly stores: ReadonlyArray<SimStore>
}

export class Interference implements Wires {
  private readonly around: Around
  private readonly takers = new Set<MessageTest>()
  private readonly gates = new Set<SnapshotTest>()

  constructor(around: Around) {
    this.around = around
  }

  passing(
    from: Host,
    to: Host,
    messages: ReadonlyArray<raft_serverpb.RaftMessage>
  ): ReadonlyArray<raft_serverpb.RaftMessage> {
    if (this.takers.size === 0) return messages
    const sender = this.storeAt(from)
    const receiver = this.storeAt(to)
    return messages.filter((message) => {
      for (const takes of this.takers) if (takes(message, sender, receiver)) return false
      return true
    })
  }
  gateOf(from: Host, to: Host, head: raft_serverpb.RaftMessage): SnapshotGate {
    for (const gate of this.gates) {
      const verdict = gate(head, this.storeAt(from), this.storeAt(to))
      if (verdict !== undefined) return verdict
    }
    return "pass"
  }

  lose(test: MessageTest, atMost = Number.POSITIVE_INFINITY): Losing {
    const takes: MessageTest = (message, from, to) => {
      if (losing.count >= atMost || !test(message, from, to)) return false
      losing.count++
      return true
    }
    const losing: Losing = { count: 0, end: () => void this.takers.delete(takes) }
    this.takers.add(takes)
    return losing
  }
  hold(test: MessageTest): Holding {
    const held: Array<{ readonly to: SimStore; readonly bytes: Uint8Array }> = []
    const takes: MessageTest = (message, from, to) => {
      if (!test(message, from, to)) return false
      held.push({ to, bytes: encode(raft_serverpb.RaftMessage, message) })
      if (held.length > heldMax) this.around.world.fail(`more than ${heldMax} messages are held`)
      return true
    }
    this.takers.add(takes)
    return {
      get count() {
        return held.length
      },
      release: () => {
        this.takers.delete(takes)
        for (const { to, bytes } of held.splice(0)) this.deliver(to, bytes)
      },
      releaseTogether: () => {
        this.takers.delete(takes)
        const all = held.splice(0)
        for (const to of new Set(all.map((one) => one.to))) {
          this.deliver(to, ...all.filter((one) => one.to === to).map(({ bytes }) => bytes))
        }
      },
      drop: () => {
        this.takers.delete(takes)
        held.length = 0
      }
    }
  }
  /** Copies messages, so that they can arrive a second time later. */
  record(test: MessageTest): Recording {
    const kept: Array<{ readonly to: SimStore; readonly bytes: Uint8Array }> = []
    const takes: MessageTest = (message, from, to) => {
      if (kept.length < heldMax && test(message, from, to)) {
        kept.push({ to, bytes: encode(raft_serverpb.RaftMessage, message) })
      }
      return false
    }
    this.takers.add(takes)
    return {
      get count() {
        return kept.length
      },
      deliver: () => {
        for (const { to, bytes } of kept) this.deliver(to, bytes)
      },
      end: () => void this.takers.delete(takes)
    }
  }
  /** Delivers encoded messages to a store in one batch, as if another store had sent them now. */
  deliver(to: SimStore, ...messages: ReadonlyArray<Uint8Array>): void {
    this.around.world.after(0, to.host, () =>
      to.running?.router.onRaftMessages(messages.map((bytes) => decode(raft_serverpb.RaftMessage, bytes)))
    )
  }
  /** Calls `test` for each snapshot before it is sent. If several tests are active, the first decision is used. */
  gate(test: SnapshotTest): Gating {
    const asks: SnapshotTest = (head, from, to) => {
      const verdict = test(head, from, to)
      if (verdict !== undefined) gating.asked++
      return verdict
    }
    const gating: Gating = { asked: 0, end: () => void this.gates.delete(asks) }
    this.gates.add(asks)
    return gating
  }
  end(): void {
    this.takers.clear()
    this.gates.clear()
  }

  private storeAt(host: Host): SimStore {
    return this.around.stores.find((store) => store.host === host)!
  }
}
