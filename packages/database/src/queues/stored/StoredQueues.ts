/**
 * Keeps consumers, schedules and cleanups idle while the database may be empty. Their writes would keep a restore from
 * starting, and what they have learned would be wrong after it.
 */
import type { Store } from "@reefkv/client"
import { isHalfRestored } from "../../errors/errors.ts"
import { shapeKey } from "../../format/layout.ts"

export class StoredQueues {
  private readonly store: Store
  /** It stays true, because a restore needs an empty database, and a queue's shape is never deleted. */
  private hasAny = false

  constructor(store: Store) {
    this.store = store
  }

  /** Returns whether work on the queue may start. A queue without a stored shape has no work anyway. */
  async mayHaveWork(queue: string): Promise<boolean> {
    if (this.hasAny) return true
    try {
      if ((await this.store.snapshot().get(shapeKey(queue))) !== undefined) this.hasAny = true
    } catch (error) {
      if (!isHalfRestored(error)) throw error
    }
    return this.hasAny
  }
}
