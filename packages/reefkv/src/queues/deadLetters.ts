/** The messages that have failed in all attempts. */

import { encodeValue, messageId, type QueueKey, queueKeys, type Serial, serialOf } from "@reefkv/format/internal"
import { PageSize } from "../common/PageSize.ts"
import { afterPart } from "../common/rowsChanged.ts"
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
  /** The text of what the last attempt threw, cut to 1,000 characters. */
  readonly error: string
  /** The thrown error with its fields, such as `code`, and its stack. Absent if the thrown value was no error. */
  readonly stack?: string
  /**
   * Up to ten errors behind the thrown one, outermost first: each `cause`, and the members of an `AggregateError`. If a
   * plain object was thrown, the first entry shows its fields.
   */
  readonly causes: ReadonlyArray<string>
  /** When the message became a dead letter, if its consumer has recorded that. */
  readonly failedAt?: Date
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
  /**
   * Sends each dead letter again, once, and returns their number. A letter whose id is in use stays. It works in
   * several transactions, so after an error a part may be done.
   */
  resendAll(): Promise<number>
  /** Deletes all dead letters, and returns their number. It works in several transactions, like `resendAll`. */
  discardAll(): Promise<number>
}

/** Returns whether it has changed the dead letter. */
type Change = (rows: QueueRows, serial: Serial) => Promise<boolean>

/** The most dead letters that one transaction changes. */
const lettersAtOnce = 64

export const makeDeadLetters = <Input, Output>(
  { snapshot, write }: QueueHost,
  queue: Queue<Input, Output>,
  inOrder: InOrder
): DeadLetters<Output> => {
  const change = async (id: string, body: Change): Promise<boolean> => {
    checkName(queue.name, "the id", id)
    return inOrder(id, () =>
      write(async (tx) => {
        const rows = new QueueRows(tx, queue.messages)
        const serial = await findDead(rows, id)
        return serial !== undefined && body(rows, serial)
      })
    )
  }
  /** It passes the letters once, in the order of their keys. So it ends even if each resent message fails again at once. */
  const changeAll = (done: string, body: Change): Promise<number> =>
    inOrder(undefined, async () => {
      const size = new PageSize(lettersAtOnce)
      let count = 0
      try {
        const [last] = await write((tx) =>
          tx
            .in(queue.messages)
            .list({ prefix: ["dead"], reverse: true, limit: 1 })
            .toArray()
        )
        if (last === undefined) return 0
        const to = after(last[0])
        for (let next: QueueKey | undefined = queueKeys.dead([0n, 0]); next !== undefined; ) {
          const from: QueueKey = next
          const step: { changed: number; next: QueueKey | undefined } = await write(async (tx) => {
            const rows = new QueueRows(tx, queue.messages)
            const found = await rows.messages.list({ from, to, limit: size.rows }).toArray()
            const page = size.cut(found, ([, letter]) => encodeValue(letter).length)
            let changed = 0
            for (const [key] of page) if (await body(rows, serialOf(key))) changed += 1
            const end = page.at(-1)
            return { changed, next: end && after(end[0]) }
          })
          count += step.changed
          next = step.next
        }
        return count
      } catch (error) {
        throw count === 0 ? error : afterPart(error, count, `${count} dead letters were ${done} before that`)
      }
    })
  return {
    dead: async function* () {
      for await (const [key, message] of snapshot()
        .in(queue.messages)
        .list({ prefix: ["dead"] })) {
        const { attempts, causes = [], error = "", failedMs, stack } = message
        yield {
          id: messageId(key, message),
          value: await listedValue(queue, message),
          attempts,
          error,
          ...(stack !== undefined && { stack }),
          causes,
          ...(failedMs !== undefined && { failedAt: new Date(failedMs) })
        }
      }
    },
    resend: (id) => change(id, resend),
    discard: (id) => change(id, discard),
    resendAll: () => changeAll("resent", resend),
    discardAll: () => changeAll("discarded", discard)
  }
}

/** The first key after this one. */
export const after = ([kind, timeMs, sent, number]: QueueKey): QueueKey => [kind, timeMs, sent, number + 1]

const resend: Change = async (rows, serial) => {
  const letter = await rows.messages.get(...queueKeys.dead(serial))
  if (letter === undefined || (letter.id !== undefined && (await rows.isInUse(letter.id)))) return false
  await rows.deleteDead(serial)
  const key = queueKeys.waiting(await rows.nowMs(), serial)
  const message = without(letter, "causes", "error", "failedMs", "interrupted", "isSuspect", "lease", "stack")
  await rows.add(key, { ...message, attempts: 0 })
  return true
}

const discard: Change = async (rows, serial) => (await rows.deleteDead(serial)) !== undefined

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
