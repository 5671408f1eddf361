/**
 * Finds the stores that this client cannot reach although other stores can, and for each a store that forwards its requests.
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

/** Between two checks of one store. */
const pauseMs = 1_000
/** A link that loses packets answers now and then. */
const directAnswersNeeded = 5
/** The most stores that one check asks to forward. */
const candidatesMax = 4

export interface DetourParts {
  /** True if the store answers soon: directly, or through the store `via`. */
  readonly answers: (storeId: StoreId, via?: StoreId) => Effect.Effect<boolean>
  readonly storeIds: () => Iterable<StoreId>
  /** The requests that were sent to the store so far will probably get no answer. */
  readonly onDetour: (storeId: StoreId) => void
  readonly fork: (effect: Effect.Effect<void>) => unknown
}

export class Detours {
  private readonly parts: DetourParts
  private readonly checked = new Set<StoreId>()
  private readonly vias = new Map<StoreId, StoreId>()
  /** Each check begins with other candidates than the one before. */
  private rotation = 0

  constructor(parts: DetourParts) {
    this.parts = parts
  }

  /** The store that forwards the requests for this one, if any. */
  viaOf(storeId: StoreId): StoreId | undefined {
    return this.vias.get(storeId)
  }

  /** A call to the store has had no answer for some time, or has lost its connection. */
  check(storeId: StoreId): void {
    if (this.checked.has(storeId)) return
    this.checked.add(storeId)
    this.parts.fork(
      Effect.map(Effect.andThen(this.follow(storeId), Effect.sleep(pauseMs)), () => void this.checked.delete(storeId))
    )
  }

  /** Returns when requests go directly again. */
  private readonly follow = Effect.fnUntraced({ self: this }, function* (storeId: StoreId) {
    const { answers, onDetour } = this.parts
    if (yield* answers(storeId)) return
    let via = yield* this.findVia(storeId)
    if (via === undefined) return
    // A busy store answers in time only now and then. So only two questions at the same moment can compare the routes.
    const [isDirect, isForwarded] = yield* Effect.all([answers(storeId), answers(storeId, via)], { concurrency: 2 })
    if (isDirect || !isForwarded) return
    for (let directAnswers = 0; via !== undefined && directAnswers < directAnswersNeeded; ) {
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
