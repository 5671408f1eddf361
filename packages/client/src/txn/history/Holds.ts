/**
 * Protects the versions that this client's open transactions, scans and waiting watches (the holders) need from garbage
 * collection. A read holds back the GC safe point for one GC life time, so the client periodically reads one key at
 * each holder's timestamp. On TiKV the client renews a GC barrier instead.
 */
import { ChurnSet, codeOfText, type KvErrorCode } from "@reefkv/wire"
import { Effect, Latch } from "effect"
import type { Routing } from "../../routing/makeRouting.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import { getCommand, givenRead } from "../requests/commands.ts"
import { getAtPeer } from "../requests/getAtPeer.ts"
import type { KeptVersions } from "./KeptVersions.ts"

export const holdEveryMs = 1_000
/**
 * The number of oldest timestamps that are read in each interval. The oldest alone is not enough, because the stores
 * refuse it if it is already below the safe point.
 */
const readsMax = 8
/** The timeout of a read. It is long enough for the dispatcher to ask the scheduler for another leader. */
const answerMsMax = 700

export interface Held {
  readonly ts: bigint
  /** A key that the client may read. */
  readonly key: Uint8Array
}

export interface Holder {
  /** Returns the timestamp to protect, or undefined if the holder needs no old versions now. */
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
  /**
   * The highest timestamp that a store has refused as garbage-collected. Holders at or below it are skipped, so that
   * they do not use up the `readsMax` reads of an interval.
   */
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

  /**
   * Registers a reader that may be dropped without being closed, such as an iterator. The hold ends when it is
   * released, or when JavaScript's garbage collector frees the returned object.
   */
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
      // Fork the reads, so that an unresponsive store does not delay the next interval.
      for (const one of oldest)
        yield* Effect.forkChild(isKnownToHave(this.routing, "protectedHistory") ? this.read(one) : this.keep(one))
    }
  })

  /**
   * Protects a timestamp with a barrier on TiKV, or with a read on ReefKV. After a failure, the next interval retries.
   * If the versions have been collected by then, the holder's next read fails.
   */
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

  /**
   * Protects a timestamp by reading a key at it. If no leader answers, the read is sent to all peers of the region,
   * because even a follower that refuses the read protects its timestamp.
   */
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

/** The key to read for a holder that has no key of its own. */
export const someKey = Uint8Array.of(0)
