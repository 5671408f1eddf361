/** The services that a database provides to its queues. */

import type { Store } from "@reefkv/client"
import type { Background } from "../../background/Background.ts"
import type { TableReader } from "../../collections/contract/Table.ts"
import type { Collection } from "../../collections/definitions/Collection.ts"
import type { Shapes } from "../../collections/shapes/shapes.ts"
import type { OnEvent } from "../../events/events.ts"
import type { QueueKey } from "../../format/messages.ts"
import type { Transact } from "../definitions/queue.ts"
import type { Repairs } from "./Repairs.ts"
import type { StoredQueues } from "./StoredQueues.ts"

export interface QueueSnapshot {
  in<Value>(rows: Collection<QueueKey, Value, Value, never>): TableReader<QueueKey, Value, never>
  timestamp(): Promise<bigint>
}

export interface QueueHost {
  readonly store: Store
  readonly shapes: Shapes
  readonly processName?: string | undefined
  readonly background: Background
  readonly stored: StoredQueues
  readonly repairs: Repairs
  readonly onEvent: OnEvent
  readonly transaction: Transact
  /**
   * Runs a transaction for a change that the program has requested. The change is decided on current data, even if it
   * finds nothing to do.
   */
  readonly write: Transact
  /**
   * Runs a transaction for a program's change that often finds nothing to do. The transaction commits only if it
   * writes.
   */
  readonly writeIfChanged: Transact
  readonly snapshot: (options?: { readonly timestamp: bigint }) => QueueSnapshot
}

/**
 * Reports an error of the store in background work. Errors while the database is closing are expected, and are not
 * reported.
 */
export const reportFailure = ({ background, onEvent }: QueueHost, work: string, error: unknown): void => {
  if (!background.signal.aborted) onEvent({ type: "failed", work, error })
}
