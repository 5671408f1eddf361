/** Fills added indexes in the background: in one process of a cluster at a time, and once for each definition. */
import type { ByteStore } from "@reefkv/client/facade"
import { fillerKey } from "@reefkv/format"
import type { Background } from "../common/Background.ts"
import { CollectionError } from "../common/errors.ts"
import type { OnEvent } from "../common/events.ts"
import { withLock } from "../lock.ts"
import { fillIndexes } from "./fillIndexes.ts"
import { refreshIndexes } from "./refreshIndexes.ts"
import { type AnyCollection, isReadyIn, needsOf, readShape, type Shapes } from "./shapes.ts"

const retryMs = 10_000

export class Indexer {
  private readonly store: ByteStore
  private readonly leaseMs: number
  private readonly background: Background
  private readonly onEvent: OnEvent
  private readonly running = new Map<AnyCollection, Promise<void>>()

  constructor(store: ByteStore, leaseMs: number, background: Background, onEvent: OnEvent) {
    this.store = store
    this.leaseMs = leaseMs
    this.background = background
    this.onEvent = onEvent
  }

  /** Ends when all indexes of the definition are ready. */
  async whole(shapes: Shapes, definition: AnyCollection): Promise<void> {
    await shapes.check(definition)
    for (;;) {
      const shape = await readShape(this.store.snapshot(), definition.name)
      if ((await needsOf(definition)).every((need) => isReadyIn(shape, need))) return
      await this.fill(shapes, definition)
    }
  }

  private fill(shapes: Shapes, definition: AnyCollection): Promise<void> {
    const running = this.running.get(definition)
    if (running !== undefined) return running
    const filling = this.fillAlone(shapes, definition).finally(() => this.running.delete(definition))
    this.running.set(definition, filling)
    return filling
  }

  fillInBackground(shapes: Shapes, definition: AnyCollection): void {
    const { name: collection } = definition
    const { clock, signal } = this.background
    this.background.run(async () => {
      while (!signal.aborted) {
        try {
          await this.fill(shapes, definition)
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

  private fillAlone(shapes: Shapes, definition: AnyCollection): Promise<void> {
    const { background, leaseMs, store } = this
    const { name: collection } = definition
    const name = `of the indexes of ${collection}`
    return withLock(store, fillerKey(collection), name, { ttl: "10s", wait: "7d" }, background, async ({ signal }) => {
      const lifetime = { clock: background.clock, signal }
      // First, because a row may fit an added index only after its migrations.
      await refreshIndexes(store, shapes, definition, leaseMs, lifetime)
      await fillIndexes(store, collection, leaseMs, lifetime)
    })
  }
}
