/**
 * Keeps consumers, schedules and cleanups from starting until it is certain that no restore is in progress.
 * isRestoring.ts describes the protocol.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { shapeKey } from "@reefkv/format"
import { isRestoring } from "../background/isRestoring.ts"
import type { OnEvent } from "../events/events.ts"

export class RestoreGate {
  private readonly store: ByteStore
  private readonly onEvent: OnEvent
  /**
   * True once no restore can be in progress. It stays true, because a restore needs an empty database, and the queue's
   * shape is never deleted.
   */
  private isWhole = false
  private isReported = false

  constructor(store: ByteStore, onEvent: OnEvent) {
    this.store = store
    this.onEvent = onEvent
  }

  /**
   * Returns whether work on the queue may start. Returns false during a restore, and also while the queue has no stored
   * shape. The database may then be empty and open to a restore, and the queue has no work anyway.
   */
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
