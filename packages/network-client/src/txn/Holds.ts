/**
 * Keeps the versions that open transactions, scans and waiting watches of this client still need. A read holds the safe point for one
 * life time, so while such a holder waits, the client reads one key at its timestamp at intervals. On TiKV it renews a barrier.
 */
import { ChurnSet, codeOfText, type KvErrorCode } from "@reefkv/wire/internal"
import { Effect, Latch } from "effect"
import type { Routing } from "../routing/makeRouting.ts"
import { isKnownToHave } from "../servers/abilities.ts"
import { getCommand, givenRead } from "./commands.ts"
import { getAtPeer } from "./getAtPeer.ts"
import type { KeptVersions } from "./KeptVersions.ts"

export const holdEveryMs = 1_000
/** Only the oldest timestamp matters. But the stores refuse it if it is below the safe point already. */
const readsMax = 8
/** Long enough for the dispatcher to ask the scheduler for another leader. */
const answerMsMax = 700

export interface Held {
  readonly ts: bigint
  /** A key that the client may read. */
  readonly key: Uint8Array
}

export interface Holder {
  /** Undefined if it needs no old versions now. */
  held(nowMs: number): Held | undefined
}

export interface Hold {
  release(): void
}

export class Holds {
  private readonly routing: Routing
  private readonly kept: KeptVersions
  private readonly holders = new ChurnSet<Holder>()
  private readonly hasHolders = Latch.makeUnsafe()
  /** The highest timestamp that a store has refused. Holders that have lost their versions must not take the reads of the others. */
  private collectedTs = -1n

  constructor(routing: Routing, kept: KeptVersions) {
    this.routing = routing
    this.kept = kept
  }

  add(holder: Holder): void {
    this.holders.add(holder)
    this.hasHolders.openUnsafe()
  }
  delete(holder: Holder): void {
    this.holders.delete(holder)
  }

  /** For a reader that may be dropped without an end, as an iterator can. The hold also ends when its result is garbage. */
  hold(held: Holder["held"]): Hold {
    const hold = { held, release: () => this.delete(weak) }
    const weak = new WeakHolder(hold, this)
    this.add(weak)
    return hold
  }

  readonly run = Effect.fnUntraced({ self: this }, function* (): Effect.fn.Return<never> {
    for (;;) {
      yield* this.hasHolders.await
      yield* Effect.sleep(holdEveryMs)
      if (this.holders.size === 0) this.hasHolders.closeUnsafe()
      const nowMs = this.routing.runner.nowMs()
      const held = this.holders.values().flatMap((holder) => holder.held(nowMs) ?? [])
      const oldest = held
        .filter(({ ts }) => ts > this.collectedTs)
        .sort((a, b) => Number(a.ts - b.ts))
        .slice(0, readsMax)
      // The next interval does not wait for a silent store.
      for (const one of oldest)
        yield* Effect.forkChild(isKnownToHave(this.routing, "protectedHistory") ? this.read(one) : this.keep(one))
    }
  })

  /** After a failure the next interval tries again. If the versions are lost by then, the holder's next read fails. */
  private keep(one: Held): Effect.Effect<void> {
    const deadlineMs = this.routing.runner.nowMs() + holdEveryMs
    return this.kept.ofTikv(deadlineMs).pipe(
      Effect.flatMap((barriers) => barriers?.hold(one.ts, deadlineMs) ?? this.read(one)),
      Effect.catch(({ code }) => Effect.sync(() => this.onAnswer(one.ts, code)))
    )
  }

  private onAnswer(ts: bigint, code: KvErrorCode | undefined): void {
    if (code === "history-collected" && ts > this.collectedTs) this.collectedTs = ts
  }

  /** Any store that receives the read holds the timestamp, also a follower that refuses it. So all get it if no leader answers. */
  private read({ key, ts }: Held): Effect.Effect<void> {
    const { cache, codec, runner } = this.routing
    const atAllPeers = () => {
      const cached = cache.locate(key)
      if (cached === undefined) return Effect.void
      const { region } = cached
      return Effect.forEach(region.peers, (peer) => getAtPeer(this.routing, { cached, region, key, ts }, peer), {
        concurrency: region.peers.length,
        discard: true
      })
    }
    return Effect.matchEffect(runner.run(getCommand(codec, key, givenRead(ts)), answerMsMax), {
      onFailure: atAllPeers,
      onSuccess: ({ reply }) => Effect.sync(() => this.onAnswer(ts, codeOfText(reply.value.error?.abort ?? "")))
    })
  }
}

class WeakHolder implements Holder {
  private readonly target: WeakRef<Holder>
  private readonly holds: Holds

  constructor(target: Holder, holds: Holds) {
    this.target = new WeakRef(target)
    this.holds = holds
  }

  held(nowMs: number): Held | undefined {
    const target = this.target.deref()
    if (target === undefined) this.holds.delete(this)
    return target?.held(nowMs)
  }
}

/** For a holder that knows no key. */
export const someKey = Uint8Array.of(0)
