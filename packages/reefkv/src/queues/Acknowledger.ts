/** Collects the messages of one consumer whose functions have returned. Its next take deletes them, in the same transaction. */
import type { Message, QueueKey } from "@reefkv/format/internal"
import type { Stored } from "./QueueRows.ts"

export interface Finished {
  readonly stored: Stored
  readonly resolve: (isDeleted: boolean) => void
}

export class Acknowledger {
  /** At most the concurrency of the consumer. */
  readonly waiting: Array<Finished> = []
  private readonly onFinished: (key: QueueKey) => void

  constructor(onFinished: (key: QueueKey) => void) {
    this.onFinished = onFinished
  }

  /** False: the message was not under its key, or the transaction has failed. Then the caller must delete it. */
  delete(key: QueueKey, message: Message): Promise<boolean> {
    return new Promise((resolve) => {
      this.waiting.push({ stored: [key, message], resolve })
      this.onFinished(key)
    })
  }
}
