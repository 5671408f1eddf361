/** Implements `db.upgrade` and `db.downgrade` for a queue. messageForm.ts says how senders use the version. */
import { decodeValue, type Row } from "@reefkv/format"
import { writeRow } from "../collections/rows/writeRow.ts"
import { forEachRow } from "../collections/schemaChanges/forEachRow.ts"
import { onRowRewritten } from "../collections/schemaChanges/RewrittenRows.ts"
import { outlastLease, type ShapeWork } from "../collections/schemaChanges/ShapeWork.ts"
import { updateShape } from "../collections/shapes/storedShape.ts"
import { upgraded } from "../schemas/upgraded.ts"
import { encoded } from "../schemas/validated.ts"
import { formOf, type MessageForm } from "./messageForm.ts"
import { messagesOf, type Queue } from "./queue.ts"

export const upgradeQueue = (work: ShapeWork, queue: Queue<unknown, unknown>): Promise<void> =>
  sendAs(work, queue, (version) => Math.max(version, queue.migrations.length))

/**
 * Makes senders use the version `target`, and rewrites the stored messages, dead letters and schedules to that version.
 * The queue's other rows have no version.
 */
export const downgradeQueue = async (
  work: ShapeWork,
  queue: Queue<unknown, unknown>,
  target: number
): Promise<void> => {
  const { name: collection } = queue
  const messages = messagesOf(queue)
  const rewritten = async (row: Row): Promise<Uint8Array | undefined> => {
    const { version = 0, ...message } = decodeValue(row.encoded) as MessageForm
    if (version <= target) return undefined
    const output = await upgraded(queue, message.value, version, () => ({ collection }))
    return encoded({ ...message, ...(await formOf(queue, output, target)) }, { collection }, messages.limits)
  }
  // Do a dry run first, so that a message which the old form cannot hold is refused before anything has changed.
  await forEachRow(work.store, collection, work.signal, (_, __, row) => rewritten(row))
  await sendAs(work, queue, (version) => Math.min(version, target))
  await forEachRow(work.store, collection, work.signal, async (txn, packed, row) => {
    const next = await rewritten(row)
    if (next === undefined) return
    const shape = await work.shapes.forWrite(messages)
    txn.limitCommit(shape.limit)
    await writeRow(txn, shape.target, packed, row, { ...row, encoded: next })
    onRowRewritten(txn, collection)
  })
}

const sendAs = async (
  work: ShapeWork,
  queue: Queue<unknown, unknown>,
  change: (version: number) => number
): Promise<void> => {
  await work.shapes.forWrite(messagesOf(queue))
  await updateShape(work.store, queue.name, ({ messageVersion = 0 }) =>
    change(messageVersion) === messageVersion ? undefined : { messageVersion: change(messageVersion) }
  )
  await outlastLease(work)
}
