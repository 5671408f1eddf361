/** What the queues of a database need of it. */

import type { ByteStore } from "@reefkv/client/facade"
import type { QueueKey } from "@reefkv/format/internal"
import type { TableReader } from "../collections/contract/Table.ts"
import type { Collection } from "../collections/definitions/Collection.ts"
import type { Shapes } from "../collections/shapes/shapes.ts"
import type { Background } from "../common/Background.ts"
import type { OnEvent } from "../common/events.ts"
import type { Transact } from "./queue.ts"
import type { RestoreGate } from "./RestoreGate.ts"

export interface QueueSnapshot {
  in<Value>(rows: Collection<QueueKey, Value, Value, never>): TableReader<QueueKey, Value, never>
  timestamp(): Promise<bigint>
}

export interface QueueHost {
  readonly store: ByteStore
  readonly shapes: Shapes
  readonly processName?: string | undefined
  readonly background: Background
  readonly restoreGate: RestoreGate
  /** True if reads can lack the newest rows. A write is expensive then, because it must first get them. */
  readonly mayBeStale: () => boolean
  readonly onEvent: OnEvent
  readonly transaction: Transact
  /** For the changes that a program asks for. They are decided on current data, even if they find nothing to change. */
  readonly write: Transact
  /** For a program's change that often finds nothing to do. It commits only if it writes. */
  readonly writeIfChanged: Transact
  readonly snapshot: () => QueueSnapshot
}

/** Reports an error of the store in background work. While the database closes, such errors are expected. */
export const reportFailure = ({ background, onEvent }: QueueHost, work: string, error: unknown): void => {
  if (!background.signal.aborted) onEvent({ type: "failed", work, error })
}
