/**
 * Coordinates the concurrent lock calls of one transaction. Only the call that has claimed a key requests it, so that the
 * key is locked once and has one value. Keys are named by `mapKey`.
 */
import { Deferred, Effect } from "effect"

export class KeyClaims {
  /** For each key, the number of running calls that want it. */
  private readonly wanted = new Map<string, number>()
  /** For each claimed key, the keys of the call that has claimed it. That array identifies the call. */
  private readonly owners = new Map<string, ReadonlyArray<string>>()
  private readonly released = new Map<string, Deferred.Deferred<void>>()

  /** Registers a call while `work` runs, and then releases its claims. */
  during<E>(call: ReadonlyArray<string>, work: Effect.Effect<void, E>): Effect.Effect<void, E> {
    const begin = (): void => {
      for (const id of call) this.wanted.set(id, (this.wanted.get(id) ?? 0) + 1)
    }
    const end = (): void => {
      for (const id of call) {
        const others = (this.wanted.get(id) as number) - 1
        if (others === 0) this.wanted.delete(id)
        else this.wanted.set(id, others)
        if (this.owners.get(id) === call) this.release(id)
      }
    }
    return Effect.acquireUseRelease(
      Effect.sync(begin),
      () => work,
      () => Effect.sync(end)
    )
  }

  isWanted(id: string): boolean {
    return this.wanted.has(id)
  }

  /** Claims all of `ids` and returns undefined, or claims none and returns a wait for one that another call has. */
  claim(call: ReadonlyArray<string>, ids: ReadonlyArray<string>): Effect.Effect<void> | undefined {
    const busy = ids.find((id) => this.owners.has(id))
    if (busy === undefined) {
      for (const id of ids) this.owners.set(id, call)
      return undefined
    }
    const released = this.released.get(busy) ?? Deferred.makeUnsafe<void>()
    this.released.set(busy, released)
    // Yield, so that the earlier call returns first.
    return Effect.andThen(Deferred.await(released), Effect.yieldNow)
  }

  release(id: string): void {
    this.owners.delete(id)
    const released = this.released.get(id)
    this.released.delete(id)
    if (released !== undefined) Deferred.doneUnsafe(released, Effect.void)
  }
}
