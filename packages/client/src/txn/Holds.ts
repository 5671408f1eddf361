/**
 * Keeps the versions that open transactions and lagging watches of this client still need. A read holds the safe point for one life
 * time, so while such a holder waits, the client reads one key at its timestamp at intervals.
 */
import { Effect, Latch } from "effect"
import type { Routing } from "../routing/makeRouting.ts"
import { getCommand, plainRead } from "./commands.ts"

export const holdEveryMs = 1_000
/** Only the oldest timestamp matters. But the stores refuse it if it is below the safe point already. */
const readsMax = 8

export interface Held {
  readonly ts: bigint
  /** A key that the client may read. */
  readonly key: Uint8Array
}

export interface Holder {
  /** Undefined if it needs no old versions now. */
  held(nowMs: number): Held | undefined
}

export class Holds {
  private readonly routing: Routing
  private readonly holders = new Set<Holder>()
  private readonly hasHolders = Latch.makeUnsafe()

  constructor(routing: Routing) {
    this.routing = routing
  }

  add(holder: Holder): void {
    this.holders.add(holder)
    this.hasHolders.openUnsafe()
  }
  delete(holder: Holder): void {
    this.holders.delete(holder)
  }

  readonly run = Effect.fnUntraced({ self: this }, function* (): Effect.fn.Return<never> {
    const { codec, runner } = this.routing
    // Any answer will do, and the next interval repeats a read that got none.
    const read = ({ key, ts }: Held) => Effect.ignore(runner.run(getCommand(codec, key, plainRead(ts)), holdEveryMs))
    for (;;) {
      yield* this.hasHolders.await
      yield* Effect.sleep(holdEveryMs)
      if (this.holders.size === 0) this.hasHolders.closeUnsafe()
      const held = [...this.holders].flatMap((holder) => holder.held(runner.nowMs()) ?? [])
      const oldest = held.sort((a, b) => Number(a.ts - b.ts)).slice(0, readsMax)
      yield* Effect.forEach(oldest, read, { concurrency: readsMax, discard: true })
    }
  })
}

/** For a holder that knows no key. */
export const someKey = Uint8Array.of(0)
