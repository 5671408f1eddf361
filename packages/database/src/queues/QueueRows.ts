/**
 * The rows of one queue in one transaction. It keeps the rows that lead from an id to a message in step with the message.
 *
 * A message that is sent for now and done at its first attempt has no such rows: its generated id tells its first key. Every other
 * message gets a `Locator` when it is written.
 */
import {
  attemptsOf,
  type GivenDate,
  generatedId,
  hasLane,
  type IdClaim,
  isInLane,
  type Locator,
  laneOf,
  later,
  type Message,
  messageId,
  msOf,
  type Promotion,
  type QueueKey,
  queueKeys,
  queueMsAfter,
  queueMsOf,
  type Schedule,
  type Serial,
  type Slot,
  serialOf,
  stateOf
} from "@reefkv/format/internal"
import type { Table } from "../collections/contract/Table.ts"
import { rememberGroup } from "../common/groupNames.ts"
import { GroupRows, type KeyLists } from "./GroupRows.ts"
import type { Messages, QueueTransaction } from "./queue.ts"

export type Stored = readonly [key: QueueKey, message: Message]

type Rows<Value> = Table<QueueKey, Value, Value, never>

/** How far ahead a message is searched that an older package has moved by a lease or a retry. */
export const movedMsMax = 86_400_000

/** So many unfinished jobs that have passed their id on are remembered. `cancel` misses older ones. */
const earlierMax = 100

const isSame = (a: Serial, b: Serial): boolean => a[0] === b[0] && a[1] === b[1]

/** Older packages count from 0. So an id tells whether its sender would have stored the locator of a delayed message. */
export const firstNumber = 1_000_000_000

/**
 * An id of the program, like "2027-1", can look like a generated one. Its timestamp would be in 1970. Fake timers begin there too,
 * so in that year only the first numbers of this package count as generated.
 */
const earliestSentMs = Date.UTC(1971, 0)
const numbersIn1970 = 100_000_000

/** Undefined if the id was not generated. */
export const serialIn = (id: string): Serial | undefined => {
  const [, sent, number] = /^([1-9]\d{0,19})-(0|[1-9]\d{0,14})$/.exec(id) ?? []
  if (sent === undefined) return undefined
  const serial: Serial = [BigInt(sent), Number(number)]
  const isOwnNumber = serial[1] >= firstNumber && serial[1] < firstNumber + numbersIn1970
  return isOwnNumber || msOf(serial[0]) >= earliestSentMs ? serial : undefined
}

/** A copy that keeps all other fields, also those of a newer package. */
export const without = (message: Message, ...fields: Array<Exclude<keyof Message, "attempts" | "value">>): Message => {
  const copy = { ...message }
  for (const field of fields) delete copy[field]
  return copy
}

/** Whether the message has a promotion, and may have a slot. */
const isLinked = ([key, message]: Stored): boolean => hasLane(message) && key[0] === "waiting" && !isInLane(key)

/** Names one call of a handler. The serial is not enough: a retry can run beside a handler that has timed out. */
export const holderOf = ({ serial, taken }: Pick<Slot, "serial" | "taken">): string => `${generatedId(serial)} ${taken}`

/** The row of the slot that the lease of a message names, if any. */
export const slotOf = ([key, { group, id, lease }]: Stored): Array<[QueueKey, Slot]> => {
  if (group === undefined || lease?.slot === undefined) return []
  const { process, slot, taken } = lease
  const holder = { serial: serialOf(key), taken, ...(process && { process }), ...(id && { id }) }
  return [[queueKeys.slot(group, slot), { ...holder, endMs: key[1] }]]
}

/** A message with a priority or a group as it is stored. A lease that has ended moves into the lane too, so that its taker learns of it. */
const routed = ([key, message]: Stored, nowMs: number): Stored => {
  const [, dueMs, sent] = key
  const rest: Message = { ...without(message, "dueMs", "lease"), hasPlace: true }
  const lease = message.lease?.endMs === dueMs ? message.lease : undefined
  if (dueMs > nowMs) return [key, { ...rest, ...(lease && { lease }) }]
  const lane = laneOf(message)
  return [
    queueKeys.waiting(lane, serialOf(key)),
    { ...rest, ...(lease && { lease: { ...lease, endMs: lane } }), ...(dueMs !== queueMsOf(sent) && { dueMs }) }
  ]
}

const isHolding = ([, { holdsGroup, lease }]: Stored): boolean => holdsGroup === true && lease === undefined

/** Whether a due message was delayed or postponed. Any other keeps its position in its lane. */
const joinsLate = ([key, message]: Stored): boolean =>
  key[1] > queueMsOf(key[2]) &&
  (message.lease ?? message.holdsGroup) === undefined &&
  (message.isPostponed ?? attemptsOf(message) === 0)

/** Whether a due message must get a position at the end of its group, which writes the tail. */
export const joinsGroup = (stored: Stored): boolean => stored[1].group !== undefined && joinsLate(stored)

const inGroups = (all: ReadonlyArray<Stored>): Array<QueueKey> =>
  all.filter(([, { group }]) => group !== undefined).map(([key]) => key)

export class QueueRows {
  readonly messages: Rows<Message>
  readonly locators: Rows<Locator>
  readonly claims: Rows<IdClaim>
  readonly schedules: Rows<Schedule>
  /** The rows of the kinds "timer" and "kept". */
  readonly names: Rows<string>
  readonly deadIds: Rows<true>
  readonly promotions: Rows<Promotion>
  readonly groups: GroupRows
  readonly dates: Rows<GivenDate>
  readonly slots: Rows<Slot>
  readonly timestamp: () => Promise<bigint>
  /** Only in the transactions of a consumer, which needs no row to learn of a message. */
  private readonly onRewind: ((key: QueueKey) => void) | undefined
  private joined = 0

  constructor(tx: QueueTransaction, messages: Messages, onRewind?: (key: QueueKey) => void) {
    this.onRewind = onRewind
    this.messages = tx.in(messages)
    // All are one table. The first part of a key decides the type of its value, which the type of a table cannot say.
    const table: unknown = this.messages
    this.locators = table as Rows<Locator>
    this.claims = table as Rows<IdClaim>
    this.schedules = table as Rows<Schedule>
    this.names = table as Rows<string>
    this.deadIds = table as Rows<true>
    this.promotions = table as Rows<Promotion>
    this.groups = new GroupRows(table as KeyLists, messages.isUnordered !== true)
    this.dates = table as Rows<GivenDate>
    this.slots = table as Rows<Slot>
    // V8 would put a function literal here into the old generation, where it would retain the whole transaction.
    this.timestamp = tx.timestamp.bind(tx)
  }

  async nowMs(): Promise<number> {
    return queueMsOf(await this.timestamp())
  }

  async msAfter(delayMs: number): Promise<number> {
    return queueMsAfter(await this.timestamp(), delayMs)
  }

  /**
   * Writes waiting messages, and the locators of those with `hasPlace`. Their earlier keys must be deleted, and `unlink` called. A message
   * with a priority or a group goes into its lane if it is due. Otherwise it gets a promotion, and the slot that its lease names.
   */
  async put(given: ReadonlyArray<Stored>): Promise<void> {
    let all = given
    if (given.some(([, message]) => hasLane(message))) {
      const timestamp = await this.timestamp()
      const nowMs = queueMsOf(timestamp)
      const isLate = (one: Stored): boolean => hasLane(one[1]) && one[0][1] <= nowMs && joinsLate(one)
      const route = (one: Stored): Stored => (hasLane(one[1]) ? routed(one, nowMs) : one)
      const late = (await this.renumber(given.filter(isLate))).map(route)
      all = [...given.filter((one) => !isLate(one)).map(route), ...late]
      const inLanes = all.filter(([key]) => isInLane(key))
      for (const [key, { group }] of inLanes) if (group !== undefined) rememberGroup(key[1], group)
      const ahead = inLanes.filter(([key]) => key[2] !== timestamp || this.onRewind !== undefined)
      await this.groups.writeTails(inGroups([...late, ...inLanes.filter(([key]) => key[2] === timestamp)]))
      await this.groups.lowerFronts(inGroups(ahead))
      for (const [key] of ahead) await this.rewind(key)
      await this.link(all.filter(isLinked))
    }
    const locators = all
      .filter(([, { hasPlace }]) => hasPlace)
      .map(([key, { id }]): [QueueKey, Locator] => [
        queueKeys.locator(serialOf(key)),
        { dueMs: key[1], ...(id === undefined ? {} : { id }) }
      ])
    if (all.length > 0) await this.messages.putMany(all)
    if (locators.length > 0) await this.locators.putMany(locators)
  }

  /** Tells the consumers to read from a key that they may have passed. */
  async rewind(key: QueueKey): Promise<void> {
    if (this.onRewind !== undefined) this.onRewind(key)
    else await this.promotions.put(queueKeys.promote(await this.nowMs(), serialOf(key)), key[1])
  }

  /** Gives due messages the serials of messages that were sent when these became due. They keep their ids. */
  private async renumber(all: ReadonlyArray<Stored>): Promise<Array<Stored>> {
    if (all.length === 0) return []
    const stored = await this.claims.getMany(all.map((one) => queueKeys.id(messageId(...one))))
    const claims = new Map<string, IdClaim>()
    const moved: Array<Stored> = []
    for (const [i, [key, message]] of all.entries()) {
      const [id, before, serial] = [messageId(key, message), serialOf(key), await this.serialAt(key[1])]
      const follow = (one: Serial): Serial => (isSame(one, before) ? serial : one)
      const { earlier, ...claim }: IdClaim = claims.get(id) ?? stored[i] ?? { serial }
      claims.set(id, { ...claim, serial: follow(claim.serial), ...(earlier && { earlier: earlier.map(follow) }) })
      const row = message.occurrence && queueKeys.schedule(message.occurrence.name)
      const schedule = row && (await this.schedules.get(...row))
      if (row && schedule?.last) await this.schedules.put(row, { ...schedule, last: follow(schedule.last) })
      moved.push([queueKeys.waiting(queueMsOf(serial[0]), serial), { ...without(message, "isPostponed"), id }])
    }
    await this.locators.deleteMany(all.map(([key]) => queueKeys.locator(serialOf(key))))
    await this.claims.putMany([...claims].map(([id, claim]) => [queueKeys.id(id), claim]))
    return moved
  }

  /** No sender counts up to these numbers. A consumer goes back to `dueMs`, and its own timestamp keeps the serial unique and in order. */
  private async serialAt(dueMs: number): Promise<Serial> {
    const [timestamp, due] = [await this.timestamp(), later(0n, dueMs)]
    if (this.onRewind === undefined) return [timestamp, 2 ** 51 + this.joined++]
    const order = ((timestamp - due) << 12n) + BigInt(this.joined++)
    return [due + (order >> 52n), 2 ** 52 + Number(BigInt.asUintN(52, order))]
  }

  private async link(all: ReadonlyArray<Stored>): Promise<void> {
    if (all.length === 0) return
    await this.promotions.putMany(all.map(([key]) => [queueKeys.promote(key[1], serialOf(key)), true]))
    for (const [key, message] of all.filter(isHolding)) await this.groups.setHold(laneOf(message), key, true)
    const slots = all.flatMap(slotOf)
    if (slots.length > 0) await this.slots.putMany(slots)
  }

  /** Deletes the promotions of messages that have left their keys, and frees their slots. */
  async unlink(all: ReadonlyArray<Stored>): Promise<void> {
    const linked = all.filter(isLinked)
    if (linked.length === 0) return
    for (const [key, message] of linked.filter(isHolding)) {
      await this.groups.setHold(laneOf(message), key, false)
      await this.rewind(queueKeys.waiting(laneOf(message), serialOf(key)))
    }
    for (const [[, dueMs], message] of linked.filter(joinsGroup)) {
      if (dueMs > (await this.nowMs())) await this.groups.passDelayed([laneOf(message)], dueMs, dueMs)
    }
    const slots = linked.flatMap(slotOf)
    const found = slots.length === 0 ? [] : await this.slots.getMany(slots.map(([key]) => key))
    // After the end of a lease, another job can have the slot, or its handler can have renewed it without the message.
    const own = slots.filter(([, { endMs, serial }], i) => found[i]?.endMs === endMs && isSame(found[i].serial, serial))
    const promotions = linked.map(([key]) => queueKeys.promote(key[1], serialOf(key)))
    await this.messages.deleteMany([...promotions, ...own.map(([key]) => key)])
  }

  /** Frees a slot that a handler has held apart from its message, unless another handler has it by now. */
  async freeSlot(key: QueueKey, slot: Slot): Promise<void> {
    const found = await this.slots.get(...key)
    if (found !== undefined && holderOf(found) === holderOf(slot)) await this.slots.delete(...key)
  }

  /** Writes a new message with its locator and its id, which must not be in use. `earlier`: see `passOn`. */
  async add(key: QueueKey, message: Message, earlier: ReadonlyArray<Serial> = []): Promise<void> {
    const { id, keepMs } = message
    if (id !== undefined) {
      // Two transactions that send the same id both write this row, so one of them runs again and sees the other's message.
      await this.claims.put(queueKeys.id(id), {
        serial: serialOf(key),
        ...(keepMs === undefined ? {} : { keepMs }),
        ...(earlier.length === 0 ? {} : { earlier })
      })
    }
    const added: Array<Stored> = [[key, { ...without(message, "holdsGroup"), hasPlace: true }]]
    const isResent = hasLane(message) && key[2] !== (await this.timestamp())
    await this.put(isResent ? await this.renumber(added) : added)
  }

  /**
   * The job of the latest message with an id may send that id again. Returns the messages that then share the id with the new one, and
   * the `keepId` that the new one inherits. Returns undefined if `sender` is another message.
   */
  async passOn(id: string, sender: Serial): Promise<Pick<IdClaim, "earlier" | "keepMs"> | undefined> {
    const claim = await this.claims.get(...queueKeys.id(id))
    if (claim === undefined || !isSame(claim.serial, sender)) return undefined
    const earlier = claim.untilMs === undefined ? [sender, ...(claim.earlier ?? [])].slice(0, earlierMax) : []
    return { ...claim, earlier }
  }

  /** Takes an ended message out of a claim that several have. Returns false if no other one is left. */
  private async leave(id: string, { earlier = [], ...claim }: IdClaim, ended: Serial): Promise<boolean> {
    const others: Array<Serial> = []
    for (const serial of [claim.serial, ...earlier]) {
      // An older package ends a message without changing this list.
      if (!isSame(serial, ended) && (await this.find(serial)) !== undefined) others.push(serial)
    }
    const [serial, ...rest] = others
    if (serial === undefined) return false
    await this.claims.put(queueKeys.id(id), { ...claim, serial, ...(rest.length === 0 ? {} : { earlier: rest }) })
    return true
  }

  /** Writes a dead letter, and frees its id. Its earlier key must be deleted. */
  async putDead([key, message]: Stored, clockOffsetMs: number): Promise<void> {
    const serial = serialOf(key)
    const letter = without(message, "hasPlace", "interrupted", "isSuspect", "lease")
    await this.forget([[key, message]], "dropped")
    const failedMs = msOf(await this.timestamp()) - clockOffsetMs
    await this.messages.put(queueKeys.dead(serial), { ...letter, attempts: attemptsOf(message), failedMs })
    if (message.id !== undefined) await this.deadIds.put(queueKeys.deadId(message.id, serial), true)
  }

  /** Deletes a dead letter, and returns it. */
  async deleteDead(serial: Serial): Promise<Message | undefined> {
    const key = queueKeys.dead(serial)
    const letter = await this.messages.get(...key)
    if (letter === undefined) return undefined
    await this.messages.delete(...key)
    if (letter.id !== undefined) await this.deadIds.delete(...queueKeys.deadId(letter.id, serial))
    // An older package leaves the locator and the id of a dead letter behind.
    await this.forget([[key, letter]], "dropped")
    return letter
  }

  /** Deletes the other rows of messages that were deleted. An id with `keepId` stays for its time if the message is done. */
  async forget(all: ReadonlyArray<Stored>, end: "done" | "dropped"): Promise<void> {
    await this.unlink(all)
    const deleted = all.filter(([, { hasPlace }]) => hasPlace).map(([key]) => queueKeys.locator(serialOf(key)))
    const named = all.flatMap(([key, { id }]) => (id === undefined ? [] : [{ id, serial: serialOf(key) }]))
    const claims = named.length === 0 ? [] : await this.claims.getMany(named.map(({ id }) => queueKeys.id(id)))
    for (const [i, { id, serial }] of named.entries()) {
      const claim = claims[i]
      if (claim?.earlier !== undefined && claim.untilMs === undefined && (await this.leave(id, claim, serial))) continue
      // An older package can resend a dead letter while a later message has its id.
      if (claim === undefined || !isSame(claim.serial, serial)) continue
      if (end === "dropped" || claim.keepMs === undefined) {
        deleted.push(queueKeys.id(id))
        continue
      }
      const untilMs = await this.msAfter(claim.keepMs)
      await this.claims.put(queueKeys.id(id), { ...claim, untilMs })
      await this.names.put(queueKeys.kept(untilMs, serial), id)
    }
    if (deleted.length > 0) await this.messages.deleteMany(deleted)
  }

  /** Finds a message that is not dead by its locator, or else under the key with which it was sent. */
  async find(serial: Serial): Promise<Stored | undefined> {
    const locator = await this.locators.get(...queueKeys.locator(serial))
    const key = queueKeys.waiting(locator?.dueMs ?? queueMsOf(serial[0]), serial)
    const message = await this.messages.get(...key)
    if (message !== undefined) return [key, message]
    // A locator without its message means that an older package has taken it.
    return locator && this.search(serial, { fromMs: locator.dueMs, toMs: (await this.nowMs()) + movedMsMax })
  }

  /** Reads the messages that are due in a range of time, until it finds this one. */
  async search(
    serial: Serial,
    { fromMs, toMs, ...limit }: { readonly fromMs: number; readonly toMs: number; readonly limit?: number }
  ): Promise<Stored | undefined> {
    for await (const row of this.messages.list({ from: ["waiting", fromMs], to: ["waiting", toMs], ...limit })) {
      if (isSame(serialOf(row[0]), serial)) return row
    }
    return undefined
  }

  /** The message that has an id, and whether it is under a lease. */
  async holderOfId(id: string): Promise<{ readonly serial: Serial; readonly isRunning: boolean } | undefined> {
    const claim = await this.claims.get(...queueKeys.id(id))
    if (claim === undefined) return undefined
    const found = claim.untilMs === undefined ? await this.find(claim.serial) : undefined
    return {
      serial: claim.serial,
      isRunning: found !== undefined && stateOf(...found, await this.nowMs()) === "running"
    }
  }

  /** Whether a message with this id waits or runs, or is done and has kept the id. */
  async isInUse(id: string): Promise<boolean> {
    const claim = await this.claims.get(...queueKeys.id(id))
    if (claim === undefined) return false
    const { serial, untilMs } = claim
    if (untilMs !== undefined) return (await this.nowMs()) < untilMs
    return (await this.find(serial)) !== undefined || !(await this.forgetLost(serial, id))
  }

  /** Deletes the locator and the id of a message that an older package has ended. Returns false while `keepId` still needs them. */
  async forgetLost(serial: Serial, id: string | undefined): Promise<boolean> {
    const claim = id === undefined ? undefined : await this.claims.get(...queueKeys.id(id))
    if (id !== undefined && claim !== undefined && isSame(claim.serial, serial)) {
      const locator = await this.locators.get(...queueKeys.locator(serial))
      const isDead = (await this.messages.get(...queueKeys.dead(serial))) !== undefined
      // It is unknown when the message was done, so the id is kept from the time when it was due.
      const dueMs = locator && Math.max(locator.dueMs, queueMsOf(serial[0]))
      const isKept = dueMs !== undefined && claim.keepMs !== undefined && (await this.nowMs()) < dueMs + claim.keepMs
      if (isKept && !isDead) return false
      await this.claims.delete(...queueKeys.id(id))
    }
    await this.locators.delete(...queueKeys.locator(serial))
    return true
  }
}
