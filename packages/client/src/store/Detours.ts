/**
 * Detects stores that this client cannot reach although other stores can, and picks another store to forward the
 * requests for each of them.
 *
 *   direct ── a call gets no answer ──▶ checking ─┬─ the store answers, or no other store reaches it ─▶ direct
 *                                                 └─ it answers only through another store ─▶ forwarded
 *   forwarded ─┬─ it answers directly several times in a row ─▶ direct
 *              └─ the forwarding store fails ─▶ checking
 *
 * Source: client-go `internal/locate`, `EnableForwarding`.
 */
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"

/** The pause between two checks of one store. */
const pauseMs = 1_000
/**
 * The number of consecutive direct responses that ends the forwarding. One is not enough, because a lossy link responds
 * now and then.
 */
const directAnswersNeeded = 5
/** The maximum number of stores that one check tries as forwarders. */
const candidatesMax = 4

export interface DetourParts {
  /** Probes a store, directly or through the store `via`. Returns true if it responds in time. */
  readonly answers: (storeId: StoreId, via?: StoreId) => Effect.Effect<boolean>
  readonly storeIds: () => Iterable<StoreId>
  /**
   * Called when the route to the store changes. The requests that were sent on the old route will probably get no
   * response.
   */
  readonly onDetour: (storeId: StoreId) => void
  readonly fork: (effect: Effect.Effect<void>) => unknown
}

export class Detours {
  private readonly parts: DetourParts
  private readonly checked = new Set<StoreId>()
  private readonly vias = new Map<StoreId, StoreId>()
  /** Rotates the candidates, so that each check begins with different stores. */
  private rotation = 0

  constructor(parts: DetourParts) {
    this.parts = parts
  }

  /** Returns the store that forwards the requests for `storeId`, if any. */
  viaOf(storeId: StoreId): StoreId | undefined {
    return this.vias.get(storeId)
  }

  /**
   * Starts to check the route to a store. Call this when a call to it has had no response for some time, or has lost
   * its connection.
   */
  check(storeId: StoreId): void {
    if (this.checked.has(storeId)) return
    this.checked.add(storeId)
    this.parts.fork(
      Effect.map(Effect.andThen(this.follow(storeId), Effect.sleep(pauseMs)), () => void this.checked.delete(storeId))
    )
  }

  /**
   * Checks the store, and forwards its requests for as long as necessary. Returns when requests go to it directly
   * again.
   */
  private readonly follow = Effect.fnUntraced({ self: this }, function* (storeId: StoreId) {
    const { answers, onDetour } = this.parts
    if (yield* answers(storeId)) return
    let via = yield* this.findVia(storeId)
    if (via === undefined) return
    // Probe both routes at the same moment. A busy store responds in time only now and then, so separate probes could
    // not be compared.
    const [isDirect, isForwarded] = yield* Effect.all([answers(storeId), answers(storeId, via)], { concurrency: 2 })
    if (isDirect || !isForwarded) return
    for (let directAnswers = 0; via !== undefined && directAnswers < directAnswersNeeded;) {
      if (this.vias.get(storeId) !== via) {
        this.vias.set(storeId, via)
        onDetour(storeId)
      }
      yield* Effect.sleep(pauseMs)
      directAnswers = (yield* answers(storeId)) ? directAnswers + 1 : 0
      if (!(yield* answers(storeId, via))) via = yield* this.findVia(storeId)
    }
    this.vias.delete(storeId)
  })

  private findVia(storeId: StoreId): Effect.Effect<StoreId | undefined> {
    const others = [...this.parts.storeIds()].filter((id) => id !== storeId && !this.vias.has(id))
    if (others.length === 0) return Effect.undefined
    const first = (this.rotation++ * candidatesMax) % others.length
    const asked = [...others.slice(first), ...others.slice(0, first)]
      .slice(0, candidatesMax)
      .map((via) =>
        Effect.flatMap(this.parts.answers(storeId, via), (has) => (has ? Effect.succeed(via) : Effect.fail(via)))
      )
    return Effect.orElseSucceed(Effect.raceAll(asked), () => undefined)
  }
}
