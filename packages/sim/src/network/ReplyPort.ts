/**
 * Simulates how a store sends its replies, using the real ReplyMemory to account for their memory. Each calling host is
 * one client. A host reads its replies immediately, unless a workload has given it a read rate. The run fails if the
 * memory budget is exceeded, or if the store cuts off a client that is still reading.
 */
import {
  type ReplyAccount,
  type ReplyClient,
  ReplyMemory,
  type Reservation,
  replyBytesOf,
  SMALL_REPLY_BYTES,
  STALLED_MS,
  usualPlan
} from "@reefkv/wire"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"

/** The interval at which a slow client reads. */
const readEveryMs = 100

export class ReplyPort {
  readonly memory: ReplyMemory
  /** The read rate of each slow host, in bytes per second. 0 means that the host has stopped reading. */
  readonly readRates = new Map<Host, number>()
  /** The hosts for which the store has cut off at least one call. */
  readonly cutOff = new Set<Host>()
  private readonly world: World
  private readonly host: Host
  private readonly clients = new Map<Host, ReplyClient>()
  private readonly streams = new Map<Host, ReplyAccount>()

  constructor(world: World, host: Host) {
    this.world = world
    this.host = host
    this.memory = new ReplyMemory(replyBytesOf(usualPlan), (ms, task) => void world.after(ms, host, task))
  }

  /**
   * Serves one call: `run` builds the reply, and `deliver` receives it once the client has read it. A call that is cut
   * off gets no answer.
   */
  serve(
    from: Host,
    run: (reservation: Reservation, done: (reply: Uint8Array) => void) => void,
    deliver: (reply: Uint8Array) => void
  ): void {
    const { host, world } = this
    const isSlow = this.readRates.has(from)
    let unread: number | undefined
    let readAtMs = 0
    const cutOff = (): void => {
      if (world.nowMs - readAtMs < STALLED_MS) world.fail(`${host.name} has cut off ${from.name}, which reads`)
      this.cutOff.add(from)
    }
    const account = isSlow ? this.clientOf(from).account({ progress: () => unread, cutOff }) : this.streamOf(from)
    const reservation = account.reserve()
    const read = (reply: Uint8Array): void => {
      if (account.isClosed || unread === undefined) return
      const rate = (isSlow ? this.readRates.get(from) : undefined) ?? Number.POSITIVE_INFINITY
      if (rate > 0) readAtMs = world.nowMs
      unread -= (rate * readEveryMs) / 1_000
      if (unread > 0) return void world.after(readEveryMs, host, () => read(reply))
      if (isSlow) account.close()
      deliver(reply)
    }
    const onBuilt = (reply: Uint8Array): void => {
      reservation.release()
      account.hold(isSlow ? reply.length : 0)
      this.checkBudget()
      unread = reply.length
      readAtMs = world.nowMs
      read(reply)
    }
    if (account.isOverShare) account.awaitShare((end) => end === "ready" && run(reservation, onBuilt))
    else run(reservation, onBuilt)
  }

  /**
   * The calls of a host that reads at once share one account, as those of a client's stream do. A turn ends when the
   * account of its read is closed, so with an account for each call no turn would outlive its reply.
   */
  private streamOf(from: Host): ReplyAccount {
    const cutOff = () => void this.world.fail(`${this.host.name} has cut off ${from.name}, which reads`)
    return this.streams.getOrInsertComputed(from, () =>
      this.clientOf(from).account({ progress: () => undefined, cutOff })
    )
  }

  private clientOf(from: Host): ReplyClient {
    return this.clients.getOrInsertComputed(from, () => this.memory.client(from.name, (line) => this.world.log(line)))
  }

  /**
   * Fails the run if replies use more memory than the budget. Small replies do not wait for the budget, so each slow
   * client may exceed it by two small replies.
   */
  private checkBudget(): void {
    const { limitBytes, overflowBytes, usedBytes } = this.memory.stats()
    if (usedBytes - overflowBytes > limitBytes + 2 * SMALL_REPLY_BYTES * this.readRates.size) {
      this.world.fail(
        `${this.host.name} holds ${usedBytes - overflowBytes} bytes of replies, with a budget of ${limitBytes}`
      )
    }
  }
}
