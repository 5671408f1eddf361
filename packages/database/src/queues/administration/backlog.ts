/** Lists the messages that have not ended, deletes a backlog, and ends the delay of a message. */

import { checkOptions, unreadLoop } from "@reefkv/client"
import { counted } from "@reefkv/wire"
import { afterPart } from "../../calls/rowsChanged.ts"
import type { TableReader } from "../../collections/contract/Table.ts"
import { refuseUnset, unsetOptionIn } from "../../collections/keys/unsetOptions.ts"
import { TableReads } from "../../collections/tables/TableReads.ts"
import { errorIn } from "../../errors/errors.ts"
import { dueMsOf, queueMsOf } from "../../format/lanes.ts"
import {
  attemptsOf,
  type Message,
  type MessageState,
  messageId,
  type QueueKey,
  queueKeys,
  serialOf,
  stateOf
} from "../../format/messages.ts"
import { shown } from "../../format/shown.ts"
import { msOf } from "../../format/timestamps.ts"
import { encodeValue } from "../../format/values.ts"
import { GroupSearch } from "../../inspect/browse/GroupSearch.ts"
import { QueueReader } from "../../inspect/browse/QueueReader.ts"
import { queueKeyIn } from "../../inspect/browse/storedMessage.ts"
import { PageSize } from "../../store/PageSize.ts"
import { checkName, listedValue, type Messages, messagesOf, type Queue } from "../definitions/queue.ts"
import { findById, type InOrder, isDate } from "../sending/send.ts"
import { clockOffsetOf } from "../stored/clockOffsetOf.ts"
import { keyAfter, keyAt } from "../stored/keyOrder.ts"
import type { QueueHost } from "../stored/QueueHost.ts"
import { isRenumbered, QueueRows, type Stored, serialIn } from "../stored/QueueRows.ts"

/** A message that waits, is delayed or runs. */
export interface QueuedMessage<Value> {
  readonly id: string
  /** The value of the message. If a migration fails, this is the value as it was sent. */
  readonly value: Value
  readonly priority: number
  readonly group?: string
  /** The number of attempts that have ended. */
  readonly attempts: number
  /** Why the last attempt has failed. */
  readonly error?: string
  /** When the message is or was due. For a running job, the end of its lease. */
  readonly dueAt: Date
  /** When a consumer took the running job. */
  readonly startedAt?: Date
  /** The process of the running job, as `host:pid`, if its consumer has recorded that. */
  readonly process?: string
}

/** An option that is present but undefined is refused, because the call would then delete other messages. */
export interface PurgeOptions {
  /** Which messages are deleted. The default of `purge` is `"waiting"`. A message that waits for its retry is `"delayed"`. */
  readonly state?: "waiting" | "delayed"
  /** Deletes at most this many messages. */
  readonly limit?: number
  /** Deletes only the messages that were sent before this time. */
  readonly sentBefore?: Date
}

/** Lists and changes the messages that are waiting, delayed or running. Each list is read from one snapshot. */
export interface Backlog<Value> {
  /** Lists the messages that are due. They may be listed in a different order than they will run. */
  waiting(): AsyncIterable<QueuedMessage<Value>>
  /** Lists the messages that are due later, earliest first. */
  delayed(): AsyncIterable<QueuedMessage<Value>>
  /** Lists the running jobs, with their processes and start times. It reads the delayed messages too. */
  running(): AsyncIterable<QueuedMessage<Value>>
  /**
   * Deletes the waiting messages, frees their ids, and returns their number. It keeps running jobs, dead letters,
   * schedules, and messages that are sent during the call. It uses several transactions, so after an error some of the
   * messages may be deleted.
   */
  purge(options?: PurgeOptions): Promise<number>
  /**
   * Works like `purge` for the messages of one group, at every priority. Without `state`, it deletes the group's waiting
   * and delayed messages, including retries and a message that holds the group back.
   */
  purgeGroup(group: string, options?: PurgeOptions): Promise<number>
  /**
   * Makes a delayed message due now. This also works for a message that waits for its retry. Returns false if no
   * delayed message has this id.
   */
  runNow(id: string): Promise<boolean>
}

/** The most messages that one transaction deletes. */
const messagesAtOnce = 256

/** Returns the key range of the messages in a state. Running and delayed messages are in the same range. */
const rangeOf = (state: MessageState, nowMs: number): { from: QueueKey; to: QueueKey } =>
  state === "waiting"
    ? { from: keyAt(0), to: keyAt(nowMs + 1) }
    : { from: keyAt(nowMs), to: keyAt(Number.POSITIVE_INFINITY) }

export const makeBacklog = <Input, Output>(
  host: QueueHost,
  queue: Queue<Input, Output>,
  inOrder: InOrder,
  loadRare: () => Promise<{ readonly purge: typeof purge }>
): Backlog<Output> => ({
  waiting: () => unreadLoop(list(host, queue, "waiting")),
  delayed: () => unreadLoop(list(host, queue, "delayed")),
  running: () => unreadLoop(list(host, queue, "running")),
  purge: async (given) => {
    const options = given === undefined ? {} : given
    checkPurge(queue.name, "purge", options)
    return inOrder(undefined, async () => (await loadRare()).purge(host, messagesOf(queue), options))
  },
  purgeGroup: async (group, given) => {
    const options = given === undefined ? {} : given
    checkName(queue.name, "the group", group)
    checkPurge(queue.name, "purgeGroup", options)
    return inOrder(undefined, async () => (await loadRare()).purge(host, messagesOf(queue), options, group))
  },
  runNow: async (id) => {
    checkName(queue.name, "the id", id)
    return inOrder(id, () => host.write((tx) => runNow(new QueueRows(tx, messagesOf(queue)), id)))
  }
})

async function* list<Input, Output>(
  host: QueueHost,
  queue: Queue<Input, Output>,
  state: MessageState
): AsyncGenerator<QueuedMessage<Output>> {
  const snapshot = host.snapshot()
  const nowMs = queueMsOf(await snapshot.timestamp())
  const clockOffsetMs = await clockOffsetOf(host.store)
  for await (const [key, message] of snapshot.in(messagesOf(queue)).list(rangeOf(state, nowMs))) {
    if (stateOf(key, message, nowMs) !== state) continue
    const { error, group, priority = 0 } = message
    const lease = state === "running" && message.lease?.endMs === key[1] ? message.lease : undefined
    yield {
      id: messageId(key, message),
      value: await listedValue(queue, message),
      priority,
      ...(group !== undefined && { group }),
      attempts: attemptsOf(message),
      ...(error !== undefined && { error }),
      dueAt: new Date(dueMsOf(key, message) - clockOffsetMs),
      ...(lease !== undefined && { startedAt: new Date(msOf(lease.taken) - clockOffsetMs) }),
      ...(lease?.process !== undefined && { process: lease.process })
    }
  }
}

const checkPurge = (name: string, call: string, options: PurgeOptions): void => {
  const known = ["limit", "sentBefore", "state"]
  checkOptions(name, options, known)
  refuseUnset(name, call, unsetOptionIn(options, known))
  const { limit = 0, sentBefore, state = "waiting" } = options
  if (state !== "waiting" && state !== "delayed") {
    throw errorIn(name, `state must be "waiting" or "delayed", got ${shown(state)}`)
  }
  if (!Number.isSafeInteger(limit) || limit < 0) {
    throw errorIn(name, `limit must be a non-negative integer, got ${shown(limit)}`)
  }
  if (sentBefore !== undefined && (!isDate(sentBefore) || Number.isNaN(Number(sentBefore)))) {
    throw errorIn(name, `sentBefore must be a valid Date, got ${shown(sentBefore)}`)
  }
}

/**
 * Deletes the selected messages page by page. The search runs outside the deleting transactions, so that senders and
 * lease renewals do not conflict with them. It is loaded on demand.
 */
export const purge = async (
  host: QueueHost,
  messages: Messages,
  options: PurgeOptions,
  group?: string
): Promise<number> => {
  const { shapes, snapshot, store, write } = host
  const { limit = Number.POSITIVE_INFINITY, sentBefore, state } = options
  const began = await write((tx) => tx.timestamp())
  const beforeMs = Number(sentBefore ?? Number.POSITIVE_INFINITY) + (await clockOffsetOf(store))
  const states = state ? [state] : group === undefined ? ["waiting"] : ["waiting", "delayed"]
  const isMeant = (key: QueueKey, found: MessageState): boolean =>
    key[2] <= began && msOf(key[2]) < beforeMs && states.includes(found)
  // Deletes one page. A consumer that takes a message also deletes its key, so a concurrent take and this transaction
  // cannot both commit.
  const remove = (keys: ReadonlyArray<QueueKey>): Promise<number> =>
    write(async (tx) => {
      const rows = new QueueRows(tx, messages)
      const values = await rows.messages.getMany(keys)
      const left = keys
        .flatMap((key, at): Array<Stored> => (values[at] ? [[key, values[at]]] : []))
        .filter(([key, message]) => isMeant(key, stateOf(key, message, queueMsOf(began))))
      await rows.messages.deleteMany(left.map(([key]) => key))
      await rows.forget(left, "dropped")
      return left.length
    })
  const pages =
    group === undefined
      ? pagesOfState(host, messages, state ?? "waiting", queueMsOf(began))
      : pagesOfGroup(host, messages, group, queueMsOf(began))
  const atStart = store.snapshot({ timestamp: began })
  const hold = atStart.hold?.()
  let count = 0
  try {
    for await (const page of pages) {
      const meant = page.filter((found) => isMeant(...found)).map(([key]) => key)
      const keys = await committedIn(
        new TableReads({ kind: "readOnly", shapes, reader: () => atStart }, messages),
        began,
        meant,
        snapshot().in(messages)
      )
      while (keys.length > 0 && count < limit) count += await remove(keys.splice(0, limit - count))
      if (count === limit) break
    }
    return count
  } catch (error) {
    throw count === 0
      ? error
      : afterPart(error, count, `${counted(count, "message was", "messages were")} purged before that`)
  } finally {
    hold?.release()
  }
}

type Reader = TableReader<QueueKey, Message, never>

/**
 * Returns the keys whose messages were already committed in the snapshot `before`, whose timestamp is `began`. A key
 * alone does not show that, because it has the time at which the sender's transaction began.
 */
const committedIn = async (
  before: Reader,
  began: bigint,
  keys: ReadonlyArray<QueueKey>,
  now: Reader
): Promise<Array<QueueKey>> => {
  const found = await before.getMany(keys)
  const hasMoved = async (key: QueueKey): Promise<boolean> => {
    if ((await before.get(...queueKeys.locator(serialOf(key)))) !== undefined) return true
    const { id, lease } = (await now.get(...key)) ?? {}
    // A first lease has no locator, and `EndedLeases` may have moved its message since.
    if (lease !== undefined && lease.taken < began) return true
    // A delayed message has got a new serial if it has joined its lane since. It is then found by its id.
    if (id === undefined || !isRenumbered(serialOf(key))) return false
    if ((await before.get(...queueKeys.id(id))) !== undefined) return true
    // A generated id has no claim until its message first gets a new serial.
    const first = serialIn(id)
    return first !== undefined && (await before.get(...queueKeys.locator(first))) !== undefined
  }
  const existed = await Promise.all(keys.map((key, i) => found[i] !== undefined || hasMoved(key)))
  return keys.filter((_, i) => existed[i])
}

/** Pages of message keys with their states. Each page comes from a new snapshot, and fits into one transaction. */
type Pages = AsyncGenerator<ReadonlyArray<readonly [QueueKey, MessageState]>>

async function* pagesOfState({ snapshot }: QueueHost, messages: Messages, state: MessageState, nowMs: number): Pages {
  const range = rangeOf(state, nowMs)
  const size = new PageSize(messagesAtOnce)
  for (;;) {
    const found = await snapshot()
      .in(messages)
      .list({ ...range, limit: size.rows })
      .toArray()
    const page = size.cut(found, ([, message]) => encodeValue(message).length)
    const last = page.at(-1)
    if (last === undefined) return
    yield page.map(([key, message]) => [key, stateOf(key, message, nowMs)])
    range.from = keyAfter(last[0])
  }
}

async function* pagesOfGroup({ store }: QueueHost, { name }: Messages, group: string, nowMs: number): Pages {
  for (const search = new GroupSearch(name, group); !search.isDone;) {
    const page = await search.nextPage(new QueueReader(store.snapshot(), name, nowMs))
    yield page.flatMap(({ position, state }) => {
      const key = queueKeyIn(name, position)
      return key === undefined ? [] : [[key, state] as const]
    })
  }
}

const runNow = async (rows: QueueRows, id: string): Promise<boolean> => {
  const nowMs = await rows.nowMs()
  const delayed = (await findById(rows, id)).filter((stored) => stateOf(...stored, nowMs) === "delayed")
  const found = delayed.find(([, { followsAtMs }]) => followsAtMs === undefined) ?? delayed[0]
  if (found === undefined) return false
  const [key, message] = found
  // A follower loses its own delay, but a take still lets it wait for the job before it.
  await rows.move([key, { ...message, ...(message.followsAtMs !== undefined && { followsAtMs: nowMs }) }], nowMs)
  return true
}
