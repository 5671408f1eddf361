/** The messages that have failed in all attempts. */

import { messageId, queueKeys, type Serial, serialOf } from "@reefkv/format/internal"
import type { QueueHost } from "./QueueHost.ts"
import { QueueRows, serialIn, without } from "./QueueRows.ts"
import { checkName, listedValue, type Queue } from "./queue.ts"
import type { InOrder } from "./send.ts"

/** A message that no consumer could process. */
export interface DeadLetter<Value> {
  readonly id: string
  /** The value of the message. If a migration fails, this is the value as it was sent. */
  readonly value: Value
  readonly attempts: number
  readonly error: string
}

/**
 * Manages the messages that failed in all attempts. If several dead letters have the same id, each call of `resend` or
 * `discard` handles one of them.
 */
export interface DeadLetters<Value> {
  /** Lists the dead letters, in the order in which they were sent. */
  dead(): AsyncIterable<DeadLetter<Value>>
  /**
   * Sends a dead letter again as a new message. Returns false if no dead letter has this id, or if another message is
   * using the id.
   */
  resend(id: string): Promise<boolean>
  /** Deletes a dead letter. */
  discard(id: string): Promise<boolean>
}

export const makeDeadLetters = <Input, Output>(
  { snapshot, write }: QueueHost,
  queue: Queue<Input, Output>,
  inOrder: InOrder
): DeadLetters<Output> => {
  const change = async (id: string, body: (rows: QueueRows, serial: Serial) => Promise<boolean>): Promise<boolean> => {
    checkName(queue.name, "the id", id)
    return inOrder(id, () =>
      write(async (tx) => {
        const rows = new QueueRows(tx, queue.messages)
        const serial = await findDead(rows, id)
        return serial !== undefined && body(rows, serial)
      })
    )
  }
  return {
    dead: async function* () {
      for await (const [key, message] of snapshot()
        .in(queue.messages)
        .list({ prefix: ["dead"] })) {
        const { attempts, error = "" } = message
        yield { id: messageId(key, message), value: await listedValue(queue, message), attempts, error }
      }
    },
    resend: (given) =>
      change(given, async (rows, serial) => {
        const letter = await rows.messages.get(...queueKeys.dead(serial))
        if (letter === undefined || (letter.id !== undefined && (await rows.isInUse(letter.id)))) return false
        await rows.deleteDead(serial)
        const key = queueKeys.waiting(await rows.nowMs(), serial)
        await rows.add(key, { ...without(letter, "error", "interrupted", "isSuspect", "lease"), attempts: 0 })
        return true
      }),
    discard: (id) => change(id, async (rows, serial) => (await rows.deleteDead(serial)) !== undefined)
  }
}

const findDead = async (rows: QueueRows, id: string): Promise<Serial | undefined> => {
  const exists = async (serial: Serial) => (await rows.messages.get(...queueKeys.dead(serial))) !== undefined
  const generated = serialIn(id)
  if (generated !== undefined && (await exists(generated))) return generated
  const [kind] = queueKeys.deadId(id, [0n, 0])
  for await (const [key] of rows.deadIds.list({ prefix: [kind] })) {
    if (await exists(serialOf(key))) return serialOf(key)
    // An older package has resent or discarded it.
    await rows.deadIds.delete(...key)
  }
  if (generated !== undefined) return undefined
  // An older package stores no id beside a dead letter.
  for await (const [key, letter] of rows.messages.list({ prefix: ["dead"] })) {
    if (letter.id === id) return serialOf(key)
  }
  return undefined
}
