/**
 * Sends the events `field-dropped` and `send-dropped`. A transaction collects the fields that its writes drop, and each path is reported once after the
 * commit. So a run that is repeated or rolled back reports nothing, and neither does a call that fails.
 */
import type { ByteStore, KvTransaction } from "@reefkv/client/facade"
import { KvError } from "../../common/errors.ts"
import type { DatabaseEvent, OnEvent } from "../../common/events.ts"
import type { DroppedField } from "../../schemas/droppedFields.ts"

/** The most paths that one transaction reports. The names of unknown fields can be data, such as the keys of a newer record. */
export const droppedPathsMax = 256

const pending = new WeakMap<object, Map<string, DatabaseEvent>>()

const onPurpose = "To remove it on purpose, set it to undefined"
const advice = {
  row: `To keep it, change the row with update or patch, and let onWrite spread its value. ${onPurpose}, or put with { fresh: true }`,
  object: `To keep it, use update and spread the stored object inside its function, as in (row) => ({ ...row, address: { ...row.address, city } }). ${onPurpose}`,
  variant: `Its object has become another member of a union. To keep the field, add it to that member of the schema. ${onPurpose}`,
  moved: `It was read in another place. To keep it, add it to this schema, or copy the row with copyFrom. ${onPurpose}`
}

/** `txn` is the transaction itself, and no buffer in front of it. */
export const noteDropped = (txn: object, collection: string, dropped: ReadonlyArray<DroppedField>): void => {
  for (const { cause, field } of dropped) {
    const message = `a write has dropped the stored field ${field}, which the schema does not know. ${advice[cause]}`
    sendAfterCommit(txn, JSON.stringify([collection, field]), { type: "field-dropped", collection, field, message })
  }
}

/** A transaction sends one event for each `id`. */
export const sendAfterCommit = (txn: object, id: string, event: DatabaseEvent): void => {
  const events = pending.get(txn) ?? new Map<string, DatabaseEvent>()
  pending.set(txn, events)
  if (!events.has(id) && events.size < droppedPathsMax) events.set(id, event)
}

/** Call it before a write. If the write fails, pass the result to `forgetDropped`. */
export const droppedCount = (txn: KvTransaction): number => pending.get(txn)?.size ?? 0

export const forgetDropped = (txn: KvTransaction, countBefore: number): void => {
  const events = pending.get(txn)
  for (const id of [...(events?.keys() ?? [])].slice(countBefore)) events?.delete(id)
}

/** `onEvent` must not throw, because the transaction has committed by then. */
export const reportingDropped = (store: ByteStore, onEvent: OnEvent): ByteStore => {
  const report = (txn: KvTransaction | undefined): void => {
    const events = txn && pending.get(txn)
    if (events !== undefined) for (const event of events.values()) onEvent(event)
  }
  const transaction: ByteStore["transaction"] = (body, options) => {
    let last: KvTransaction | undefined
    const running = store.transaction((txn) => {
      last = txn
      return body(txn)
    }, options)
    return running.then(
      (result) => {
        report(last)
        return result
      },
      (error: unknown) => {
        // The commit may have succeeded.
        if (error instanceof KvError && error.reason === "undetermined") report(last)
        throw error
      }
    )
  }
  return { ...store, transaction }
}
