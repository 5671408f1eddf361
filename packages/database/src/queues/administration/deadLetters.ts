/** The messages that have failed in all attempts. */

import { unreadLoop } from "@reefkv/client"
import { afterPart } from "../../calls/rowsChanged.ts"
import type { TableReader } from "../../collections/contract/Table.ts"
import { type Message, messageId, type QueueKey, queueKeys, type Serial, serialOf } from "../../format/messages.ts"
import { encodeValue } from "../../format/values.ts"
import { PageSize, pageBytesMax } from "../../store/PageSize.ts"
import { checkName, listedValue, type Messages, messagesOf, type Queue } from "../definitions/queue.ts"
import type { InOrder } from "../sending/send.ts"
import { keyAfter } from "../stored/keyOrder.ts"
import type { QueueHost } from "../stored/QueueHost.ts"
import { QueueRows, type Stored, serialIn, without } from "../stored/QueueRows.ts"

/** A message that no consumer could process. */
export interface DeadLetter<Value> {
  readonly id: string
  /** The value of the message. If a migration fails, this is the value as it was sent. */
  readonly value: Value
  /** The `group` with which the message was sent, if any. */
  readonly group?: string
  /** The `priority` with which the message was sent. Absent if it is 0. */
  readonly priority?: number
  readonly attempts: number
  /** The text of what the last attempt threw, cut to 1,000 characters. */
  readonly error: string
  /** The thrown error with its fields, such as `code`, and its stack. Absent if the thrown value was no error. */
  readonly stack?: string
  /**
   * Up to ten errors that have caused the thrown error, outermost first: each `cause`, and the members of an
   * `AggregateError`. If a plain object was thrown, the first entry shows its fields.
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
   * Sends each dead letter again, once, and returns their number. A dead letter whose id is in use is kept. The call
   * uses several transactions, so after an error some of the dead letters may have been sent.
   */
  resendAll(): Promise<number>
  /** Deletes all dead letters, and returns their number. It works in several transactions, like `resendAll`. */
  discardAll(): Promise<number>
  /** Works like `discardAll` for the dead letters of one group. It reads the dead letters of all groups. */
  discardGroup(group: string): Promise<number>
}

/** Resends or discards one dead letter. Returns whether it has changed anything. */
type Change = (rows: QueueRows, serial: Serial) => Promise<boolean>

/** The most dead letters that one transaction changes. */
const lettersAtOnce = 64
/** The most dead letters, and about the most groups, whose transactions are planned together. */
const plannedLettersMax = 16_384
const plannedGroupsMax = 64

interface Batches {
  /** For each group, a list of batches. Each batch holds the dead letters of one transaction. */
  readonly byGroup: ReadonlyArray<ReadonlyArray<ReadonlyArray<Serial>>>
  readonly next: QueueKey | undefined
}

export const makeDeadLetters = <Input, Output>(
  host: QueueHost,
  queue: Queue<Input, Output>,
  inOrder: InOrder,
  loadRare: () => Promise<{ readonly changeAll: typeof changeAll }>
): DeadLetters<Output> => {
  const messages = messagesOf(queue)
  const one = async (id: string, body: Change): Promise<boolean> => {
    checkName(queue.name, "the id", id)
    return inOrder(id, () => changeOne(host, messages, id, body))
  }
  const all = (done: string, body: Change, group?: string): Promise<number> =>
    inOrder(undefined, async () => (await loadRare()).changeAll(host, messages, done, body, group))
  return {
    dead: () => unreadLoop(listDead(host, queue)),
    resend: (id) => one(id, resend),
    discard: (id) => one(id, discard),
    resendAll: () => all("resent", resend),
    discardAll: () => all("discarded", discard),
    discardGroup: async (group) => {
      checkName(queue.name, "the group", group)
      return all("discarded", discard, group)
    }
  }
}

const changeOne = async (
  { repairs, write }: QueueHost,
  messages: Messages,
  id: string,
  body: Change
): Promise<boolean> => {
  const changeIfFound = () =>
    write(async (tx) => {
      const rows = new QueueRows(tx, messages)
      const serial = await findDead(rows, id)
      return serial && body(rows, serial)
    })
  // Read the mark first, because another process can finish the repair just after a search has found nothing.
  const isRepaired = await repairs.isMarked(messages)
  const changed = await changeIfFound()
  if (changed !== undefined || isRepaired) return changed === true
  // Before the repair, a dead letter can lack its id row.
  await repairs.run(messages)
  return (await changeIfFound()) === true
}

/**
 * Applies `body` to all dead letters, or to those of one group, in a single pass in key order. The call therefore
 * ends even if each resent message fails again at once. It is loaded on demand.
 */
export const changeAll = async (
  { snapshot, write }: QueueHost,
  messages: Messages,
  done: string,
  body: Change,
  group?: string
): Promise<number> => {
  let count = 0
  const changeInOrder = async (batches: ReadonlyArray<ReadonlyArray<Serial>>): Promise<void> => {
    for (const serials of batches) {
      const changed = await write(async (tx) => {
        const rows = new QueueRows(tx, messages)
        let changed = 0
        for (const serial of serials) if (await body(rows, serial)) changed += 1
        return changed
      })
      count += changed
    }
  }
  try {
    const [last] = await write((tx) =>
      tx
        .in(messages)
        .list({ prefix: ["dead"], reverse: true, limit: 1 })
        .toArray()
    )
    if (last === undefined) return 0
    for (let from: QueueKey | undefined = queueKeys.dead([0n, 0]); from !== undefined;) {
      const table = snapshot().in(messages)
      const range = { from, to: keyAfter(last[0]) }
      const { byGroup, next }: Batches = await readBatches(table, range, body === resend, group)
      const outcomes = await Promise.allSettled(byGroup.map(changeInOrder))
      for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason
      from = next
    }
    return count
  } catch (error) {
    throw count === 0 ? error : afterPart(error, count, `${count} dead letters were ${done} before that`)
  }
}

async function* listDead<Input, Output>({ snapshot }: QueueHost, queue: Queue<Input, Output>) {
  for await (const [key, message] of snapshot()
    .in(messagesOf(queue))
    .list({ prefix: ["dead"] })) {
    const { attempts, causes = [], error = "", failedMs, group, priority, stack } = message
    yield {
      id: messageId(key, message),
      value: await listedValue(queue, message),
      ...(group !== undefined && { group }),
      ...(priority !== undefined && { priority }),
      attempts,
      error,
      ...(stack !== undefined && { stack }),
      causes,
      ...(failedMs !== undefined && { failedAt: new Date(failedMs) })
    }
  }
}

/**
 * Reads dead letters and divides them into transactions. With `separatesGroups`, each transaction has the dead letters
 * of only one group, because a resend can be blocked by the senders of its group. With `only`, the dead letters of
 * other groups are left out.
 */
const readBatches = async (
  table: TableReader<QueueKey, Message, never>,
  range: { readonly from: QueueKey; readonly to: QueueKey },
  separatesGroups: boolean,
  only: string | undefined
): Promise<Batches> => {
  const groups = new Map<string | undefined, Array<{ serials: Array<Serial>; bytes: number; limit: number }>>()
  const size = new PageSize(lettersAtOnce)
  let next: QueueKey | undefined = range.from
  for (let count = 0; next !== undefined && count < plannedLettersMax && groups.size < plannedGroupsMax;) {
    const limit = size.rows
    const found: Array<Stored> = await table.list({ from: next, to: range.to, limit }).toArray()
    const sized = found.map(([key, letter]) => ({ key, group: letter.group, bytes: encodeValue(letter).length }))
    const page = size.cut(sized, ({ bytes }) => bytes)
    for (const { bytes, group, key } of page) {
      if (only !== undefined && group !== only) continue
      const name = separatesGroups ? group : undefined
      const batches = groups.get(name) ?? []
      groups.set(name, batches)
      const open = batches.at(-1)
      if (open === undefined || open.serials.length >= open.limit || open.bytes >= pageBytesMax) {
        batches.push({ serials: [serialOf(key)], bytes, limit })
      } else {
        open.serials.push(serialOf(key))
        open.bytes += bytes
      }
    }
    count += page.length
    const end = page.at(-1)
    next = end && keyAfter(end.key)
  }
  return { byGroup: [...groups.values()].map((batches) => batches.map(({ serials }) => serials)), next }
}

const resend: Change = async (rows, serial) => {
  const letter = await rows.messages.get(...queueKeys.dead(serial))
  if (letter === undefined || (await rows.isInUse(messageId(queueKeys.dead(serial), letter)))) return false
  // A successor also shares a generated id with the first message of its chain, which has no claim.
  const first = letter.id === undefined ? undefined : serialIn(letter.id)
  if (first !== undefined && (await rows.peek(first)) !== undefined) return false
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
  // Check each dead letter, because an id row can outlast its dead letter before the queue's repair.
  for await (const [key] of rows.deadIds.list({ prefix: [kind] })) {
    if (await exists(serialOf(key))) return serialOf(key)
  }
  return undefined
}
