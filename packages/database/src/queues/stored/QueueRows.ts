/**
 * Reads and writes the rows of one queue in one transaction. It keeps a message's helper rows, by which the message is
 * found from its id, consistent with the message.
 *
 * A message that is sent without a delay and succeeds at its first attempt needs no helper rows, because its key
 * follows from its generated id. Every other message gets a `Locator` row, which records its current key.
 */

import type { Table } from "../../collections/contract/Table.ts"
import { rememberGroup } from "../../errors/groupNames.ts"
import { hasLane, isInLane, laneOf, queueMsAfter, queueMsOf } from "../../format/lanes.ts"
import {
  attemptsOf,
  type GivenDate,
  generatedId,
  type IdClaim,
  isTaken,
  type Locator,
  type Message,
  messageId,
  type Promotion,
  type QueueKey,
  queueKeys,
  type Schedule,
  type Serial,
  type Slot,
  serialOf
} from "../../format/messages.ts"
import { later, msOf } from "../../format/timestamps.ts"
import type { Messages, QueueTables } from "../definitions/queue.ts"
import { GroupRows, type KeyLists } from "./GroupRows.ts"
import { StaleLocator } from "./StaleLocator.ts"

export type Stored = readonly [key: QueueKey, message: Message]

type Rows<Value> = Table<QueueKey, Value, Value, never>

export const isSame = (a: Serial, b: Serial): boolean => a[0] === b[0] && a[1] === b[1]

/**
 * The first message number of this release. Older releases count from 0, so a generated id shows whether its sender
 * would have stored a locator for a delayed message.
 */
export const firstNumber = 1_000_000_000

/**
 * The earliest send time that a generated id can have, with one exception. A program's own id, such as "2027-1", can
 * look like a generated id with a timestamp in 1970. Fake timers also begin in 1970, so in that year an id counts as
 * generated only if its number is among the first `numbersIn1970` from `firstNumber`.
 */
const earliestSentMs = Date.UTC(1971, 0)
const numbersIn1970 = 100_000_000

/** The first message number that a consumer gives to a message which joins its lane. */
const firstJoinedNumber = 2 ** 52

export const isRenumbered = ([, number]: Serial): boolean => number >= firstJoinedNumber

/** Parses a generated id into its serial. Returns undefined if the id was not generated. */
export const serialIn = (id: string): Serial | undefined => {
  const [, sent, number] = /^([1-9]\d{0,19})-(0|[1-9]\d{0,14})$/.exec(id) ?? []
  if (sent === undefined) return undefined
  const serial: Serial = [BigInt(sent), Number(number)]
  const isOwnNumber = serial[1] >= firstNumber && serial[1] < firstNumber + numbersIn1970
  return isOwnNumber || msOf(serial[0]) >= earliestSentMs ? serial : undefined
}

/**
 * Returns a copy of the message without the given fields. All other fields are kept, including those of a newer
 * release.
 */
export const without = (message: Message, ...fields: Array<Exclude<keyof Message, "attempts" | "value">>): Message => {
  const copy = { ...message }
  for (const field of fields) delete copy[field]
  return copy
}

/**
 * Returns whether the message has a promotion row, and may have a slot row. That is so if it has a priority or a group,
 * but is not in its lane.
 */
export const isLinked = ([key, message]: Stored): boolean => hasLane(message) && key[0] === "waiting" && !isInLane(key)

/**
 * Returns an id for one call of a handler. The message's serial alone is not unique, because a retry can run while a
 * handler that has timed out is still running.
 */
export const holderOf = ({ serial, taken }: Pick<Slot, "serial" | "taken">): string => `${generatedId(serial)} ${taken}`

/** Returns the row of the concurrency slot that the message's lease holds, or an empty array if it holds none. */
export const slotOf = ([key, { group, id, lease }]: Stored): Array<[QueueKey, Slot]> => {
  if (group === undefined || lease?.slot === undefined) return []
  const { process, slot, taken } = lease
  const holder = { serial: serialOf(key), taken, ...(process && { process }), ...(id && { id }) }
  return [[queueKeys.slot(group, slot), { ...holder, endMs: key[1] }]]
}

/**
 * Returns the key and value under which a message with a priority or a group is stored: in its lane if it is due, and
 * otherwise under its due time. An ended lease is kept in the lane, so that the next consumer sees that the previous
 * attempt has crashed.
 */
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

/** Returns the claim by which a message alone has its id. */
export const claimOf = ([key, { keepMs }]: Stored): IdClaim => ({
  serial: serialOf(key),
  ...(keepMs !== undefined && { keepMs })
})

const isHolding = ([, { holdsGroup, lease }]: Stored): boolean => holdsGroup === true && lease === undefined

/**
 * Returns whether a due message was delayed or postponed, and therefore joins the end of its lane. Any other message
 * keeps its original position in the lane.
 */
const joinsLate = ([key, message]: Stored): boolean =>
  key[1] > queueMsOf(key[2]) &&
  (message.lease ?? message.holdsGroup) === undefined &&
  (message.isPostponed ?? attemptsOf(message) === 0)

/**
 * Returns whether a due message must be appended to its group's lane, which requires a write of the lane's tail row.
 */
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
  /**
   * Set only in a consumer's own transactions. It notifies that consumer directly, instead of through a stored row,
   * that it must read again from a key.
   */
  private readonly onRewind: ((key: QueueKey) => void) | undefined
  private readonly definition: Messages
  private joined = 0

  constructor(tx: QueueTables, messages: Messages, onRewind?: (key: QueueKey) => void) {
    this.onRewind = onRewind
    this.definition = messages
    this.messages = tx.in(messages)
    // All these tables are the same table. The first part of a key determines the type of its value, which a table's
    // type cannot express.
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
    // Use `bind`, because V8 would allocate a function literal here in the old generation, where it would retain the
    // whole transaction.
    this.timestamp = tx.timestamp.bind(tx)
  }

  async nowMs(): Promise<number> {
    return queueMsOf(await this.timestamp())
  }

  async msAfter(delayMs: number): Promise<number> {
    return queueMsAfter(await this.timestamp(), delayMs)
  }

  /**
   * Writes waiting messages, and the locators of the messages with `hasPlace`. The caller must already have deleted
   * their previous keys and called `unlink`. A message with a priority or a group goes into its lane if it is due. If
   * it is not due, it gets a promotion row, and a row for the slot that its lease holds.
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
    await this.write(all)
  }

  /** Writes a message again under its key, with all the helper rows that it needs there. */
  async relink([key, message]: Stored): Promise<void> {
    // A lease that does not match the key is void, and its slot may belong to another job.
    const rest = message.lease?.endMs === key[1] ? message : without(message, "lease")
    const stored: Stored = [key, { ...rest, hasPlace: true }]
    if (isLinked(stored)) {
      if (key[1] < (await this.nowMs())) await this.rewind(key)
      await this.link([stored])
    }
    await this.write([stored])
  }

  private async write(all: ReadonlyArray<Stored>): Promise<void> {
    const locators = all
      .filter(([, { hasPlace }]) => hasPlace)
      .map(([key, { id }]): [QueueKey, Locator] => [
        queueKeys.locator(serialOf(key)),
        { dueMs: key[1], ...(id === undefined ? {} : { id }) }
      ])
    if (all.length > 0) await this.messages.putMany(all)
    if (locators.length > 0) await this.locators.putMany(locators)
  }

  /** Makes the consumers read again from a key that they may already have passed. */
  async rewind(key: QueueKey): Promise<void> {
    if (this.onRewind !== undefined) this.onRewind(key)
    else await this.promotions.put(queueKeys.promote(await this.nowMs(), serialOf(key)), key[1])
  }

  /**
   * Gives due messages new serials, as if they had been sent when they became due, so that they sort at that position
   * in their lanes. The messages keep their ids.
   */
  private async renumber(all: ReadonlyArray<Stored>): Promise<Array<Stored>> {
    if (all.length === 0) return []
    const stored = await this.claims.getMany(all.map((one) => queueKeys.id(messageId(...one))))
    const claims = new Map<string, IdClaim>()
    const moved: Array<Stored> = []
    for (const [i, [key, message]] of all.entries()) {
      const [id, before, serial] = [messageId(key, message), serialOf(key), await this.serialAt(key[1])]
      const follow = (one: Serial): Serial => (isSame(one, before) ? serial : one)
      const { earlier, next, ...claim }: IdClaim = claims.get(id) ?? stored[i] ?? claimOf([key, message])
      const others = { ...(earlier && { earlier: earlier.map(follow) }), ...(next && { next: follow(next) }) }
      claims.set(id, { ...claim, serial: follow(claim.serial), ...others })
      const row = message.occurrence && queueKeys.schedule(message.occurrence.name)
      const schedule = row && (await this.schedules.get(...row))
      if (row && schedule?.last) await this.schedules.put(row, { ...schedule, last: follow(schedule.last) })
      moved.push([queueKeys.waiting(queueMsOf(serial[0]), serial), { ...without(message, "isPostponed"), id }])
    }
    await this.locators.deleteMany(all.map(([key]) => queueKeys.locator(serialOf(key))))
    await this.claims.putMany([...claims].map(([id, claim]) => [queueKeys.id(id), claim]))
    return moved
  }

  /**
   * Returns a new serial for a message that joins a lane. Its number is higher than any number that a sender uses. In a
   * consumer's transaction, the serial's timestamp is `dueMs`, and the transaction's own timestamp goes into the number
   * to keep serials unique and ordered.
   */
  private async serialAt(dueMs: number): Promise<Serial> {
    const [timestamp, due] = [await this.timestamp(), later(0n, dueMs)]
    if (this.onRewind === undefined) return [timestamp, 2 ** 51 + this.joined++]
    const order = ((timestamp - due) << 12n) + BigInt(this.joined++)
    return [due + (order >> 52n), firstJoinedNumber + Number(BigInt.asUintN(52, order))]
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
    // Free only the slots that still match the message. After a lease has ended, another job can have taken the slot,
    // or the handler can have renewed the slot without the message.
    const own = slots.filter(([, { endMs, serial }], i) => found[i]?.endMs === endMs && isSame(found[i].serial, serial))
    const promotions = linked.map(([key]) => queueKeys.promote(key[1], serialOf(key)))
    await this.messages.deleteMany([...promotions, ...own.map(([key]) => key)])
  }

  /**
   * Frees a slot that a handler has kept after giving up its message, unless another handler has taken the slot by now.
   */
  async freeSlot(key: QueueKey, slot: Slot): Promise<void> {
    const found = await this.slots.get(...key)
    if (found !== undefined && holderOf(found) === holderOf(slot)) await this.slots.delete(...key)
  }

  /**
   * Writes a new message with its locator and the claim on its id. The id must not be in use. `earlier` lists the
   * unfinished messages that share the id; see `IdClaim`.
   */
  async add(key: QueueKey, message: Message, earlier: ReadonlyArray<Serial> = []): Promise<void> {
    const { id } = message
    if (id !== undefined) {
      // Two transactions that send the same id both write this row, so one of them is retried and then sees the other's
      // message.
      await this.claims.put(queueKeys.id(id), { ...claimOf([key, message]), ...(earlier.length > 0 && { earlier }) })
    }
    const added: Array<Stored> = [[key, { ...without(message, "holdsGroup"), hasPlace: true }]]
    const isResent = hasLane(message) && key[2] !== (await this.timestamp())
    await this.put(isResent ? await this.renumber(added) : added)
  }

  /** Gives a message another due time. */
  async move(stored: Stored, dueMs: number): Promise<void> {
    const [key, message] = stored
    await this.messages.delete(...key)
    await this.unlink([stored])
    await this.put([[queueKeys.waiting(dueMs, serialOf(key)), { ...without(message, "lease"), hasPlace: true }]])
  }

  /** Passes an id on to its follower, and ends the follower's wait. Returns false if there is none. See followers.ts. */
  private async passToFollower(id: string, { next }: IdClaim): Promise<boolean> {
    const follower = next && (await this.peek(next))
    if (follower === undefined) return false
    const [key, message] = follower
    await this.claims.put(queueKeys.id(id), claimOf(follower))
    const nowMs = await this.nowMs()
    // A message of a group becomes due a moment later, so that `Promoter` moves it and a take does not wait for senders.
    const dueMs = Math.max(message.followsAtMs ?? key[1], message.group === undefined ? nowMs : nowMs + 1)
    // A follower that is due keeps its key, because this take may have read it already. It is still written, in order
    // to conflict with its deletion.
    if (key[1] < dueMs + 1 || isTaken(key, message)) await this.messages.put(key, message)
    else await this.move(follower, dueMs)
    return true
  }

  /**
   * Removes the ended messages from an id claim that several messages share. Returns false if no other message is left.
   */
  private async leave(id: string, { earlier = [], ...claim }: IdClaim, ended: ReadonlyArray<Serial>): Promise<boolean> {
    const others = [claim.serial, ...earlier].filter((serial) => !ended.some((one) => isSame(one, serial)))
    // Check that each message still exists, because releases before 0.6 ended messages without updating this list.
    const locators = await this.locators.getMany(others.map(queueKeys.locator))
    const [serial, ...rest] = others.filter((_, i) => locators[i] !== undefined)
    if (serial === undefined) return false
    const returned = !isSame(serial, claim.serial) && { serial, ended: [claim.serial, ...(claim.ended ?? [])] }
    await this.claims.put(queueKeys.id(id), { ...claim, ...returned, ...(rest.length === 0 ? {} : { earlier: rest }) })
    return true
  }

  /** Writes a dead letter, and frees its id. The caller must delete the message's previous key. */
  async putDead([key, message]: Stored, clockOffsetMs: number): Promise<void> {
    const serial = serialOf(key)
    const letter = without(message, "followsAtMs", "hasPlace", "interrupted", "isSuccessor", "isSuspect", "lease")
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
    // Also delete the locator and the id claim, which a dead letter can still have before the queue's repair.
    await this.forget([[key, letter]], "dropped")
    return letter
  }

  /** Deletes a dead letter whose job has succeeded after all. Returns false if there is no such dead letter. */
  async finishDead(serial: Serial): Promise<boolean> {
    const letter = await this.deleteDead(serial)
    if (letter === undefined) return false
    const { id, keepMs } = letter
    // The dead letter has freed its id, so a later message may have it by now.
    if (id !== undefined && keepMs !== undefined && !(await this.isInUse(id))) await this.keepId(id, { serial }, keepMs)
    return true
  }

  private async keepId(id: string, claim: IdClaim, keepMs: number): Promise<void> {
    await this.keepIdUntil(id, { ...claim, keepMs }, await this.msAfter(keepMs))
  }

  async keepIdUntil(id: string, claim: IdClaim, untilMs: number): Promise<void> {
    await this.claims.put(queueKeys.id(id), { ...claim, untilMs })
    await this.names.put(queueKeys.kept(untilMs, claim.serial), id)
  }

  /**
   * Deletes the helper rows of deleted messages. If a message is done and has `keepId`, its id stays claimed for that
   * time. If it has a follower, that message gets the id.
   */
  async forget(all: ReadonlyArray<Stored>, end: "done" | "dropped"): Promise<void> {
    await this.unlink(all)
    const deleted = all.filter(([, { hasPlace }]) => hasPlace).map(([key]) => queueKeys.locator(serialOf(key)))
    const named = all.flatMap(([key, { id }]) => (id === undefined ? [] : [{ id, serial: serialOf(key) }]))
    const claims = named.length === 0 ? [] : await this.claims.getMany(named.map(({ id }) => queueKeys.id(id)))
    const ended = named.map(({ serial }) => serial)
    for (const [i, { id, serial }] of named.entries()) {
      const claim = claims[i]
      if (claim?.earlier !== undefined && claim.untilMs === undefined && (await this.leave(id, claim, ended))) continue
      // Leave a claim that belongs to another message, such as one that has taken the id of a dead letter.
      if (claim === undefined || !isSame(claim.serial, serial)) continue
      if (claim.next !== undefined && (await this.passToFollower(id, claim))) continue
      if (end === "dropped" || claim.keepMs === undefined) deleted.push(queueKeys.id(id))
      else await this.keepId(id, claim, claim.keepMs)
    }
    if (deleted.length > 0) await this.messages.deleteMany(deleted)
  }

  /**
   * Finds a message that is not dead by its locator, or else under the key with which it was sent. Throws
   * `StaleLocator` if the queue needs its repair. Must not be called between the deletion of a message and `forget`.
   */
  async find(serial: Serial): Promise<Stored | undefined> {
    const locator = await this.locators.get(...queueKeys.locator(serial))
    const key = queueKeys.waiting(locator?.dueMs ?? queueMsOf(serial[0]), serial)
    const message = await this.messages.get(...key)
    if (message === undefined && locator !== undefined) throw new StaleLocator(this.definition, serial)
    return message && [key, message]
  }

  /** Like `find` for a message that has a locator, but it can be called while messages are being deleted or moved. */
  async peek(serial: Serial): Promise<Stored | undefined> {
    const locator = await this.locators.get(...queueKeys.locator(serial))
    const key = locator && queueKeys.waiting(locator.dueMs, serial)
    const message = key && (await this.messages.get(...key))
    return key && message && [key, message]
  }

  /**
   * Returns whether the id is in use: a message with this id is waiting or running, or is done and still keeps the id
   * through `keepId`.
   */
  async isInUse(id: string): Promise<boolean> {
    const claim = await this.claims.get(...queueKeys.id(id))
    if (claim === undefined) return false
    const { serial, untilMs } = claim
    if (untilMs !== undefined) return (await this.nowMs()) < untilMs
    return (await this.find(serial)) !== undefined
  }
}
