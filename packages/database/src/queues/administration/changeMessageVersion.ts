/** Implements `db.upgrade` and `db.downgrade` for a queue. messageForm.ts says how senders use the version. */

import { writeRow } from "../../collections/rows/writeRow.ts"
import { forEachRow, type Visit } from "../../collections/schemaChanges/forEachRow.ts"
import { onRowRewritten } from "../../collections/schemaChanges/RewrittenRows.ts"
import { outlastLease, type ShapeWork } from "../../collections/schemaChanges/ShapeWork.ts"
import { checkSteps, isRecorded, stepsOf } from "../../collections/shapes/recordedSteps.ts"
import { type ShapeChange, type StoredShape, updateShape } from "../../collections/shapes/storedShape.ts"
import { CollectionError } from "../../errors/errors.ts"
import { type Row, rowsOf, tuplesWith } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import { upgraded } from "../../schemas/migrations/upgraded.ts"
import { encoded } from "../../schemas/validation/validated.ts"
import { formOf, type MessageForm } from "../definitions/messageForm.ts"
import { messagesOf, type Queue } from "../definitions/queue.ts"
import { valueIn } from "../stored/storedForm.ts"

/** A pass misses the messages that consumers move to a key behind its position, so a downgrade can need several. */
const passesMax = 8

export const upgradeQueue = (work: ShapeWork, queue: Queue<unknown, unknown>): Promise<void> =>
  sendAs(work, queue, (version, shape) => {
    const { length } = queue.migrations
    if (version > length || (version === length && isRecorded(shape, length))) return undefined
    return { messageVersion: length, steps: stepsOf(messagesOf(queue), length) }
  })

/**
 * Makes senders use the version `target`, and rewrites the stored messages, dead letters and schedules to that version.
 * The queue's other rows have no version.
 *
 * Invariant: it succeeds only if one snapshot, taken after the senders have switched, has no newer message. None can
 * appear later, because a sender checks the version at its commit (`inAgreedForm`), and a running job adopts the
 * rewritten value (`JobLease`).
 */
export const downgradeQueue = async (
  work: ShapeWork,
  queue: Queue<unknown, unknown>,
  target: number
): Promise<void> => {
  const { shapes, signal, store } = work
  const { name: collection } = queue
  const messages = messagesOf(queue)
  const rewritten = async (row: Row): Promise<Uint8Array | undefined> => {
    const { version = 0, ...message } = decodeValue(row.encoded) as MessageForm
    if (version <= target) return undefined
    const output = await upgraded(queue, message.value, version, () => ({ collection }))
    return encoded({ ...message, ...(await formOf(queue, output, target)) }, { collection }, messages.limits)
  }
  const rewrite: Visit = async (txn, packed, row) => {
    const next = await rewritten(row)
    if (next === undefined) return
    const shape = await shapes.forWrite(messages)
    txn.limitCommit(shape.limit)
    await writeRow(txn, shape.target, { packed, previous: row, next: { ...row, encoded: next } })
    onRowRewritten(txn, collection)
  }
  await shapes.check(messages)
  // Do a dry run first, so that a message which the old form cannot hold is refused before anything has changed.
  await forEachRow(store, collection, signal, (_, __, row) => rewritten(row))
  await sendAs(work, queue, (version) => (version > target ? { messageVersion: target } : undefined))
  for (let passes = 1; ; passes++) {
    await forEachRow(store, collection, signal, rewrite)
    let left = 0
    for await (const [, bytes] of store.snapshot().scan(tuplesWith(rowsOf(collection)))) {
      signal.throwIfAborted()
      if ((valueIn<MessageForm>(bytes).version ?? 0) > target) left += 1
    }
    if (left === 0) return
    if (passes < passesMax) continue
    const problem = `downgrade: the newer format is still in ${left} of its messages. Stop the senders whose migrations have no down, and call downgrade again`
    throw new CollectionError("other-shape", problem, { collection })
  }
}

const sendAs = async (
  work: ShapeWork,
  queue: Queue<unknown, unknown>,
  change: (version: number, shape: StoredShape) => ShapeChange | undefined
): Promise<void> => {
  await work.shapes.forWrite(messagesOf(queue))
  await updateShape(work.store, queue.name, (shape) => {
    checkSteps(shape, messagesOf(queue))
    return change(shape.messageVersion ?? 0, shape)
  })
  await outlastLease(work)
}
