/**
 * A table is at one timestamp at a time, so queries take turns. Those that wait for the same tables share a round:
 *
 *   wait for earlier rounds of the tables ─▶ take a timestamp ─▶ advance the tables ─▶ queue the statements
 *
 * A query joins a round only before the timestamp is taken. The next round need not wait for the statements, because
 * its writes are behind them in the thread's queue. Rounds without a common table do not wait for each other.
 */
import type { Mirror } from "./Mirror.ts"

interface Member {
  readonly start: (ts: bigint) => void
  readonly reject: (error: unknown) => void
}

interface Round {
  readonly mirrors: ReadonlyArray<Mirror>
  readonly members: Set<Member>
  /** Aborted when all queries have left a round that has already begun. */
  readonly deserted: AbortController
}

export class Rounds {
  private readonly timestamp: () => Promise<bigint>
  private readonly joinable = new Set<Round>()
  private readonly lastRounds = new WeakMap<Mirror, Promise<void>>()

  constructor(timestamp: () => Promise<bigint>) {
    this.timestamp = timestamp
  }

  /**
   * Joins a round for these mirrors, and calls `use` when they are at the round's timestamp. The mirrors must be built.
   * `use` must queue its statements before it awaits anything.
   */
  join<A>(mirrors: ReadonlyArray<Mirror>, signal: AbortSignal, use: (ts: bigint) => Promise<A>): Promise<A> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted()
      const round = this.roundOf(mirrors)
      const member: Member = { start: (ts) => resolve(use(ts)), reject }
      round.members.add(member)
      signal.addEventListener("abort", () => {
        reject(signal.reason)
        round.members.delete(member)
        if (round.members.size === 0 && !this.joinable.has(round)) round.deserted.abort(null)
      })
    })
  }

  private roundOf(mirrors: ReadonlyArray<Mirror>): Round {
    for (const round of this.joinable)
      if (round.mirrors.length === mirrors.length && round.mirrors.every((one, i) => one === mirrors[i])) return round
    const round: Round = { mirrors, members: new Set(), deserted: new AbortController() }
    this.joinable.add(round)
    const ended = Promise.all(mirrors.map((mirror) => this.lastRounds.get(mirror))).then(() => this.run(round))
    for (const mirror of mirrors) this.lastRounds.set(mirror, ended)
    return round
  }

  private async run(round: Round): Promise<void> {
    const { deserted, members, mirrors } = round
    this.joinable.delete(round)
    if (members.size === 0) return
    // Give each mirror its own signal. Node warns about many listeners on one signal, and its `setMaxListeners` refuses
    // jsdom's signals.
    const stops = mirrors.map(() => new AbortController())
    deserted.signal.addEventListener("abort", () => {
      for (const stop of stops) stop.abort(deserted.signal.reason)
    })
    let advances: Array<Promise<void>> = []
    try {
      const ts = await this.timestamp()
      advances = mirrors.map((mirror, i) => mirror.advance(ts, stops[i]!.signal))
      await Promise.all(advances)
      // Check the mirrors again. One mirror may have ended while another was advancing, and its table may now be half
      // rebuilt.
      for (const mirror of mirrors) mirror.throwIfEnded()
      for (const { start } of members) start(ts)
    } catch (error) {
      for (const { reject } of members) reject(error)
      deserted.abort(null)
      await Promise.allSettled(advances)
    }
  }
}
