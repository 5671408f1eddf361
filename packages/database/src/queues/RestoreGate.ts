/** Holds consumers, schedules and sweeps back until their queue is known to be whole; isRestoring.ts has the protocol. */
import type { ByteStore } from "@reefkv/client/facade"
import { shapeKey } from "@reefkv/format"
import type { OnEvent } from "../common/events.ts"
import { isRestoring } from "../common/isRestoring.ts"

export class RestoreGate {
  private readonly store: ByteStore
  private readonly onEvent: OnEvent
  /** A shape is never deleted, so the database stays whole. */
  private isWhole = false
  private isReported = false

  constructor(store: ByteStore, onEvent: OnEvent) {
    this.store = store
    this.onEvent = onEvent
  }

  /** False while the database is being restored, or may be empty. In that case the queue has no work. */
  async isOpen(queue: string): Promise<boolean> {
    if (this.isWhole) return true
    if ((await this.store.snapshot().get(shapeKey(queue))) === undefined) return false
    if (!(await isRestoring(this.store))) this.isWhole = true
    else if (!this.isReported) {
      this.isReported = true
      this.onEvent({ type: "half-restored", message: "queues wait until the restore of this database is finished" })
    }
    return this.isWhole
  }
}
