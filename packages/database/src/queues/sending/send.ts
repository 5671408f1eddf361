/** Sends and cancels messages, either in a transaction of the program or in a separate transaction. */

import { checkOptions, type Store } from "@reefkv/client"
import type { CallOrder } from "../../calls/CallOrder.ts"
import type { Shapes } from "../../collections/shapes/shapes.ts"
import { errorIn } from "../../errors/errors.ts"
import { rememberGroup } from "../../errors/groupNames.ts"
import { hasLane, laneOf, queueMsAfter, queueMsOf } from "../../format/lanes.ts"
import { generatedId, type Message, type QueueKey, queueKeys, type Serial, stateOf } from "../../format/messages.ts"
import { shown } from "../../format/shown.ts"
import { isUnchecked } from "../../schemas/structure/parts.ts"
import { type Duration, millisOf } from "../../time/duration.ts"
import { type LaneOptions, laneFields } from "../definitions/laneOptions.ts"
import {
  checkName,
  inAgreedForm,
  isDowngradable,
  messagesOf,
  type Queue,
  type QueueTransaction,
  storedValue,
  type Transact
} from "../definitions/queue.ts"
import { retryMsMax } from "../definitions/retries.ts"
import { clockOffsetOf } from "../stored/clockOffsetOf.ts"
import { type Due, noteDate, timeOfDate } from "../stored/givenDates.ts"
import { firstNumber, QueueRows, type Stored, serialIn } from "../stored/QueueRows.ts"
import { positionOf } from "../stored/storedForm.ts"
import { alone, noteCheck } from "./callOrder.ts"
import { type Admission, admit, admitReplacement } from "./followers.ts"
import { type Caller, callingJob } from "./jobContext.ts"

export interface SendOptions extends LaneOptions {
  /** How long the message is hidden from consumers, such as `"10s"`. */
  readonly delay?: Duration
  /** The time at which the message becomes due, by the system clock of the database. A time in the past means now. */
  readonly at?: Date
  /**
   * An id that prevents duplicates, of at most 512 bytes. While a message with this id waits, `send` only returns the
   * id. While its job runs, one message is kept, and starts after that job. A dead letter does not block its id.
   */
  readonly id?: string
  /** Drops all sends with the same `id` while the message waits or runs, and for this time after it is done. */
  readonly keepId?: Duration
  readonly replace?: false
}

export interface ReplaceOptions extends Omit<SendOptions, "replace"> {
  readonly id: string
  readonly replace: true
}

export interface Replacement {
  readonly id: string
  /** Whether a waiting or delayed message was deleted. */
  readonly replaced: boolean
  /** Whether another job with the id is running. It continues, and the new message starts after it. */
  readonly running: boolean
}

type AnyOptions = SendOptions | ReplaceOptions

/** The option by which `job.again` names its job. */
export const sentBy = Symbol("sent by")

/** Sends messages. In a transaction, a message is sent only if the transaction commits. */
export interface QueueSender<Input> {
  /** Sends a message in place of the waiting or delayed one with its id. It is never dropped as a duplicate. */
  send(value: Input, options: ReplaceOptions): Promise<Replacement>
  /** Sends a message and returns its id. */
  send(value: Input, options?: SendOptions): Promise<string>
}

/** The operations on a queue that are available in a transaction. */
export interface QueueWriter<Input> extends QueueSender<Input> {
  /**
   * Deletes a waiting or delayed message. Returns false if the message is running, done, dead or unknown. A running job
   * is not interrupted.
   *
   * If the id was generated, and its message has begun its first attempt or is done, the call has to scan the keys of
   * the waiting messages.
   */
  cancel(id: string): Promise<boolean>
}

/** Runs the calls that name the same message, schedule or group in the order in which they are made. */
export type InOrder = <A>(id: string | undefined, call: () => Promise<A>, group?: string) => Promise<A>

export interface SenderHost {
  readonly store: Store
  readonly shapes: Shapes
  readonly write: Transact
  readonly inOrder: InOrder
  /** The call order of the program's transaction. Undefined outside a transaction. */
  readonly calls?: CallOrder
  /**
   * Returns the next message number, which orders the messages of one transaction. The numbers start at `firstNumber`.
   */
  readonly nextNumber: () => number
  /** The messages that running jobs of this database hold; see `TakerOptions`. */
  readonly processed: ReadonlySet<string>
}

/** How many keys `cancel` reads at once to find a message that has moved without a locator. */
const keysAtOnce = 4_096

export const makeWriter = <Input, Output>(queue: Queue<Input, Output>, host: SenderHost): QueueWriter<Input> => ({
  // The cast is safe, because the result is a `Replacement` exactly if `replace` is true.
  send: ((value: Input, options?: AnyOptions) => send(host, queue, value, options)) as QueueSender<Input>["send"],
  cancel: (id) => cancel(host, queue, id)
})

/** What a `send` decides once, before its transaction. */
interface Sending extends Pick<ReturnType<typeof checked>, "atMs" | "delayMs" | "replace"> {
  readonly id: string | undefined
  /** Orders the messages of one transaction. */
  readonly number: number
  /** The job whose handler has made the call. */
  readonly caller: Caller | undefined
  /** True if the message continues the job of `caller`. */
  readonly isSuccessor: boolean
}

const send = async <Input, Output>(
  host: SenderHost,
  queue: Queue<Input, Output>,
  value: unknown,
  options: AnyOptions = {}
): Promise<string | Replacement> => {
  const { calls, inOrder, nextNumber, processed, shapes, write } = host
  const { atMs, delayMs, fields, replace } = checked(queue.name, options)
  const { id } = fields
  const number = nextNumber()
  const job = id === undefined ? undefined : callingJob()
  // A job of another database can have the same queue and id. Its serial then counts only if it holds the id's claim.
  const isOwnId = job?.queue === queue.name && job.id === id && processed.has(generatedId(job.serial))
  const sender: Caller | undefined = Reflect.get(options, sentBy) ?? (isOwnId ? job : undefined)
  const plan: Sending = { atMs, delayMs, id, number, replace, caller: sender ?? job, isSuccessor: sender !== undefined }
  const check = () => storedValue({ shapes, write }, queue, value)
  const hasSchema = calls !== undefined && !isUnchecked(queue.schema)
  const storing = hasSchema ? calls.asMessageCheck(check) : check()
  // Mark a rejection as handled for now. It is reported below, once the earlier calls have ended.
  storing.catch(() => {})
  const sendChecked = async (): Promise<string | Replacement> => {
    const message = { ...(await storing), attempts: 0, ...fields, ...(sender && { isSuccessor: true as const }) }
    return alone(id === undefined ? undefined : calls, () =>
      write((tx) => storeMessage(host, queue, tx, message, plan))
    )
  }
  const sending = inOrder(id, sendChecked, fields.group)
  if (hasSchema && id !== undefined) noteCheck(calls, storing)
  return sending
}

/** Stores the message in a transaction, and returns the result of `send`. */
const storeMessage = async <Input, Output>(
  { calls, shapes, store }: SenderHost,
  queue: Queue<Input, Output>,
  tx: QueueTransaction,
  given: Message,
  { atMs, caller, delayMs, id, isSuccessor, number, replace }: Sending
): Promise<string | Replacement> => {
  const messages = messagesOf(queue)
  const message: Message = isDowngradable(queue, given) ? await inAgreedForm(shapes, tx, queue, given) : given
  const serial: Serial = [await tx.timestamp(), number]
  const sentMs = queueMsOf(serial[0])
  const date = atMs === undefined ? undefined : { atMs, leadMs: await clockOffsetOf(store) }
  // A date in the past becomes the current time, because consumers do not scan far into the past.
  const key = queueKeys.waiting(queueMsAfter(serial[0], delayMs, timeOfDate(date)), serial)
  if (id === undefined && key[1] === sentMs && !hasLane(message)) {
    await tx.in(messages).put(key, message)
    return generatedId(serial)
  }
  const rows = new QueueRows(tx, messages)
  let admission: Admission = { type: "add" }
  if (id !== undefined && replace) {
    admission = await admitReplacement(rows, id, await findById(rows, id), isSuccessor ? caller : undefined)
  } else if (id !== undefined) admission = await admit(rows, id, caller, isSuccessor)
  const replacement = admission.type === "add" ? admission.replacement : undefined
  if (id !== undefined && admission.type === "drop") {
    // The job must start after this transaction's other writes, so the message must still wait at the commit.
    const [waiting] = admission.waiting ?? []
    if (waiting && calls) tx.inner.relyOnPresence(positionOf(messages, waiting))
    return id
  }
  if (id !== undefined && admission.type === "follow") {
    const delayed = queueKeys.waiting(Math.max(key[1], admission.notBeforeMs), serial)
    await rows.claims.put(queueKeys.id(id), { ...admission.claim, next: serial })
    // The follower takes the claim over, so it must carry on the `keepId` of the message before it.
    const { keepMs } = admission.claim
    await rows.put([[delayed, { ...(keepMs && { keepMs }), ...message, hasPlace: true, followsAtMs: key[1] }]])
  } else if (admission.type === "add") {
    const { earlier, keepMs } = admission.inherited ?? {}
    const marks = replacement && { isSuccessor: true as const, ...(replacement.running && { followsAtMs: key[1] }) }
    await rows.add(key, { ...(keepMs && { keepMs }), ...message, ...marks }, earlier)
    if (message.group !== undefined && key[1] > sentMs) {
      const lane = laneOf(message)
      rememberGroup(lane, message.group)
      // A `cancel` reads and then clears the same row. A send with an id is already alone.
      await alone(id === undefined ? calls : undefined, () => rows.groups.addDelayed(lane, key))
    }
  }
  if (date !== undefined) await noteDate(rows, key, date)
  const sentId = id ?? generatedId(serial)
  return replacement === undefined ? sentId : { id: sentId, ...replacement }
}

const cancel = async <Input, Output>(
  { calls, inOrder, write }: SenderHost,
  queue: Queue<Input, Output>,
  id: string
): Promise<boolean> => {
  checkName(queue.name, "the id", id)
  const deleteIdle = () =>
    write(async (tx) => {
      const rows = new QueueRows(tx, messagesOf(queue))
      const nowMs = await rows.nowMs()
      const idle = (await findById(rows, id)).filter((found) => stateOf(...found, nowMs) !== "running")
      for (const found of idle) {
        await rows.messages.delete(...found[0])
        await rows.forget([found], "dropped")
      }
      return idle.length > 0
    })
  return inOrder(id, () => alone(calls, deleteIdle))
}

/**
 * Returns the messages that have this id. There can be several if the id was sent again while its job had not ended. A
 * follower comes first, because it moves when another of them is deleted.
 */
export const findById = async (rows: QueueRows, id: string): Promise<Array<Stored>> => {
  const claim = await rows.claims.get(...queueKeys.id(id))
  const named = claim === undefined ? [] : [claim.serial, ...(claim.earlier ?? [])]
  const generated = serialIn(id)
  const found = await Promise.all([
    claim?.next && rows.peek(claim.next),
    ...named.map((serial) => rows.find(serial)),
    generated && (claim === undefined ? findGenerated(rows, generated) : rows.find(generated))
  ])
  return found.filter((one) => one !== undefined)
}

/**
 * Finds a message by its generated id. A message that is not under its original key may have no locator, and is then
 * searched for by a scan of keys. The first lease writes no locator, because that would cost two more writes per
 * message. Older releases write none when they delay or move a message.
 */
const findGenerated = async (rows: QueueRows, serial: Serial): Promise<Stored | undefined> => {
  const found = await rows.find(serial)
  if (found !== undefined || (await rows.messages.get(...queueKeys.dead(serial))) !== undefined) return found
  const isOfOlderSender = serial[1] < firstNumber
  // Stop the scan at the longest retry delay, because a message without a locator that is due even later can only be
  // running.
  const lastMs = isOfOlderSender ? Number.POSITIVE_INFINITY : (await rows.nowMs()) + retryMsMax + 1
  let from: QueueKey | undefined = queueKeys.waiting(queueMsOf(serial[0]), serial)
  while (from !== undefined) {
    const keys: Array<QueueKey> = await rows.messages
      .list({ from, to: ["waiting", lastMs], limit: keysAtOnce + 1 })
      .keys()
    const key = keys.find(([, , sent, number]) => sent === serial[0] && number === serial[1])
    const message = key && (await rows.messages.get(...key))
    if (key !== undefined && message !== undefined) return [key, message]
    from = keys[keysAtOnce]
  }
  return undefined
}

/** Returns whether the value is a Date. `instanceof` would refuse the dates from a test runner's sandbox. */
export const isDate = (value: unknown): value is Date => Object.prototype.toString.call(value) === "[object Date]"

/** Validates a delay or a date, and converts it to a `Due`. */
export const dueTimeOf = (option: string, until: Duration | Date): Due => {
  const atMs = isDate(until) ? Number(until) : undefined
  if (Number.isNaN(atMs)) throw errorIn(option, "got an invalid Date")
  const delayMs = isDate(until) ? 0 : millisOf(option, until, 0)
  return { atMs, delayMs }
}

const checked = (name: string, options: AnyOptions) => {
  checkOptions(name, options, ["at", "delay", "group", "id", "keepId", "priority", "replace"])
  const { at, delay, id, keepId, replace = false } = options
  if (typeof replace !== "boolean") throw errorIn(name, `replace must be true or false, got ${shown(replace)}`)
  if (at !== undefined && delay !== undefined) throw errorIn(name, "a message has at or delay, not both")
  const atMs = isDate(at) ? Number(at) : Number.NaN
  if (at !== undefined && Number.isNaN(atMs)) throw errorIn(name, `at must be a valid Date, got ${shown(at)}`)
  if (id !== undefined) checkName(name, "the id", id)
  else if (keepId !== undefined) throw errorIn(name, "keepId needs an id")
  else if (replace) throw errorIn(name, "replace needs an id")
  const fields: Pick<Message, "group" | "id" | "keepMs" | "priority"> = {
    ...laneFields(name, options),
    ...(id === undefined ? {} : { id }),
    ...(keepId === undefined ? {} : { keepMs: millisOf(`${name}: keepId`, keepId) })
  }
  const delayMs = delay === undefined || delay === null ? 0 : millisOf(`${name}: delay`, delay, 0)
  return { atMs: at === undefined ? undefined : atMs, delayMs, fields, replace }
}
