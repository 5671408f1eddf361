/**
 * The replies of one store on their way out, with the store's real ReplyMemory. Each calling host is one client. A host takes its
 * replies at once, unless a workload has given it a read rate. The run fails if the budget is exceeded, or if a client that reads
 * is cut off.
 */
import { replyBytesOf, usualPlan } from "@reefkv/wire/internal/memory"
import {
  type ReplyClient,
  ReplyMemory,
  type Reservation,
  SMALL_REPLY_BYTES,
  STALLED_MS
} from "@reefkv/wire/internal/replies"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"

/** A slow client takes bytes at this interval. */
const readEveryMs = 100

export class ReplyPort {
  readonly memory: ReplyMemory
  /** Bytes per second. 0 for a host that has stopped reading. */
  readonly readRates = new Map<Host, number>()
  /** The hosts that have lost calls. */
  readonly cutOff = new Set<Host>()
  private readonly world: World
  private readonly host: Host
  private readonly clients = new Map<Host, ReplyClient>()

  constructor(world: World, host: Host) {
    this.world = world
    this.host = host
    this.memory = new ReplyMemory(replyBytesOf(usualPlan), (ms, task) => void world.after(ms, host, task))
  }

  /** `run` builds the reply, and `deliver` gets it once the client has read it. A call that is cut off gets no answer. */
  serve(
    from: Host,
    run: (reservation: Reservation, done: (reply: Uint8Array) => void) => void,
    deliver: (reply: Uint8Array) => void
  ): void {
    const { host, world } = this
    let unread: number | undefined
    let readAtMs = 0
    const account = this.clientOf(from).account({
      progress: () => unread,
      cutOff: () => {
        if (world.nowMs - readAtMs < STALLED_MS) world.fail(`${host.name} has cut off ${from.name}, which reads`)
        this.cutOff.add(from)
      }
    })
    const reservation = account.reserve()
    const read = (reply: Uint8Array): void => {
      if (account.isClosed || unread === undefined) return
      const rate = this.readRates.get(from) ?? Number.POSITIVE_INFINITY
      if (rate > 0) readAtMs = world.nowMs
      unread -= (rate * readEveryMs) / 1_000
      if (unread > 0) return void world.after(readEveryMs, host, () => read(reply))
      account.close()
      deliver(reply)
    }
    const onBuilt = (reply: Uint8Array): void => {
      reservation.release()
      account.hold(this.readRates.has(from) ? reply.length : 0)
      this.checkBudget()
      unread = reply.length
      readAtMs = world.nowMs
      read(reply)
    }
    if (account.isOverShare) account.awaitShare((end) => end === "ready" && run(reservation, onBuilt))
    else run(reservation, onBuilt)
  }

  private clientOf(from: Host): ReplyClient {
    const client = this.clients.get(from) ?? this.memory.client(from.name, (line) => this.world.log(line))
    this.clients.set(from, client)
    return client
  }

  /** Small replies do not wait for the budget, so each slow client may exceed it by two of them. */
  private checkBudget(): void {
    const { limitBytes, overflowBytes, usedBytes } = this.memory.stats()
    if (usedBytes - overflowBytes > limitBytes + 2 * SMALL_REPLY_BYTES * this.readRates.size) {
      this.world.fail(
        `${this.host.name} holds ${usedBytes - overflowBytes} bytes of replies, with a budget of ${limitBytes}`
      )
    }
  }
}
