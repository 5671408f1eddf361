/** Fills added indexes in the background: in one process of a cluster at a time, and once for each collection. */
import type { ByteStore } from "@reefkv/client/facade"
import type { Background } from "../common/Background.ts"
import { CollectionError } from "../common/errors.ts"
import type { OnEvent } from "../common/events.ts"
import { fillerKey } from "../format/layout.ts"
import { withLock } from "../lock.ts"
import { fillIndexes } from "./fillIndexes.ts"
import { type AnyCollection, isWholeIn, readShape, type Shapes } from "./shapes.ts"

const retryMs = 10_000

export class Indexer {
  private readonly store: ByteStore
  private readonly leaseMs: number
  private readonly background: Background
  private readonly onEvent: OnEvent
  private readonly running = new Map<string, Promise<void>>()

  constructor(store: ByteStore, leaseMs: number, background: Background, onEvent: OnEvent) {
    this.store = store
    this.leaseMs = leaseMs
    this.background = background
    this.onEvent = onEvent
  }

  /** Ends when all indexes of the definition are whole. */
  async whole(shapes: Shapes, definition: AnyCollection): Promise<void> {
    const { index, name, unique } = definition
    await shapes.check(definition)
    for (;;) {
      const shape = await readShape(this.store.snapshot(), name)
      if ([...unique, ...index].every((field) => isWholeIn(shape, field))) return
      await this.fill(name)
    }
  }

  /** Ends when all indexes of the collection are whole. */
  fill(collection: string): Promise<void> {
    const running = this.running.get(collection)
    if (running !== undefined) return running
    const filling = this.fillAlone(collection).finally(() => this.running.delete(collection))
    this.running.set(collection, filling)
    return filling
  }

  fillInBackground(collection: string): void {
    const { clock, signal } = this.background
    this.background.run(async () => {
      while (!signal.aborted) {
        try {
          await this.fill(collection)
          this.onEvent({ type: "indexes-filled", collection })
          return
        } catch (error) {
          if (signal.aborted) return
          if (error instanceof CollectionError) return this.onEvent({ type: "index-refused", collection, error })
          this.onEvent({ type: "failed", work: `filling the indexes of ${collection}`, error })
          await clock.pause(retryMs, signal)
        }
      }
    })
  }

  private fillAlone(collection: string): Promise<void> {
    const { clock } = this.background
    const name = `of the indexes of ${collection}`
    return withLock(this.store, fillerKey(collection), name, { ttl: "10s", wait: "7d" }, this.background, (lease) =>
      fillIndexes(this.store, collection, this.leaseMs, { clock, signal: lease.signal })
    )
  }
}
