/**
 * Deletes everything that a queue stores about one group.
 *
 * A message can move while the queue is searched, for example from running to dead, and so escape a search by state.
 * Each pass therefore reads all rows in one snapshot, and the call ends only after a pass that finds nothing. A pass
 * follows a message that has moved since, because in a large queue a running job renews its lease during every pass.
 *
 * A running job loses its message, as if another consumer had finished it. Its outcome then stores no retry, dead
 * letter or kept id. The job keeps its slot, which limits `groupConcurrency` until the handler returns.
 */
import { checkOptions, type StoreTransaction } from "@reefkv/client"
import { afterPart } from "../../calls/rowsChanged.ts"
import { errorIn } from "../../errors/errors.ts"
import { isInLane, laneOf, lanesEnd, priorityMax, priorityStep, queueMsOf } from "../../format/lanes.ts"
import { rowsOf, tuplesWith } from "../../format/layout.ts"
import {
  allSchedules,
  type IdClaim,
  type Message,
  messageId,
  type QueueKey,
  queueKeys,
  type Schedule,
  type Slot,
  serialOf
} from "../../format/messages.ts"
import { shown } from "../../format/shown.ts"
import { encodeValue } from "../../format/values.ts"
import { pageBytesMax } from "../../store/PageSize.ts"
import { checkName, type Messages } from "../definitions/queue.ts"
import type { QueueHost } from "../stored/QueueHost.ts"
import { QueueRows, type Stored, without } from "../stored/QueueRows.ts"
import { isMessage, keyOf, positionOf, valueIn } from "../stored/storedForm.ts"

export interface DeleteGroupOptions {
  /** Also frees the ids that begin with this text and that `keepId` still reserves. Such an id records no group. */
  readonly idPrefix?: string
}

/** The most rows that one transaction deletes. */
const rowsAtOnce = 128
/** The call fails after this many passes, because the group then still has a sender. */
const passesMax = 32

const [idKind] = queueKeys.paused()

/** A "hashed" row names its group only by the hash in a lane. A "named" row is any other helper row. */
type Kind = "message" | "schedule" | "named" | "hashed"

interface Found {
  readonly position: Uint8Array
  /** Set for a message that is not dead, and can therefore move. */
  readonly id?: string
}

const isMessageKey = ([kind]: QueueKey): boolean => kind === "waiting" || kind === "dead"

/** Returns a damaged message in the form that `DamagedMessages` would give it. */
const messageIn = (bytes: Uint8Array): Message =>
  isMessage(bytes) ? valueIn(bytes) : { value: bytes, attempts: 0, isDamaged: true, hasPlace: true }

/** True if the remains of a message have this group. The message's value comes first, and can have a `group` too. */
const namesGroup = (remains: Buffer, group: string): boolean => {
  const lastAt = (...texts: Array<string>) => remains.lastIndexOf(Buffer.concat(texts.map((text) => encodeValue(text))))
  const at = lastAt("group", group)
  // `send` stores the group after `attempts`, and a schedule stores it before `attempts` and `occurrence`.
  const isOwnField = at > lastAt("attempts") || at < lastAt("occurrence")
  return at >= 0 && at === lastAt("group") && isOwnField
}

class GroupDeletion {
  /** The number of messages and dead letters whose deletion has committed. */
  count = 0
  private readonly host: QueueHost
  private readonly messages: Messages
  private readonly group: string
  private readonly idPrefix: string | undefined
  private readonly hash: number

  constructor(host: QueueHost, messages: Messages, group: string, idPrefix: string | undefined) {
    this.host = host
    this.messages = messages
    this.group = group
    this.idPrefix = idPrefix
    this.hash = laneOf({ group, priority: priorityMax })
  }

  /** Deletes the group's rows that one snapshot has. Returns whether there were any. */
  async pass(): Promise<boolean> {
    const { host, messages } = this
    const began = await host.write((tx) => tx.timestamp())
    const scan = host.store.snapshot({ timestamp: began }).scan(tuplesWith(rowsOf(messages.name)))
    const hashed: Array<Found> = []
    let batch: Array<Found> = []
    let batchBytes = 0
    let hasFound = false
    let isHashInUse = false
    for await (const [position, bytes] of scan) {
      const key = keyOf(this.messages, position)
      const kind = this.kindOf(key, bytes, queueMsOf(began))
      if (key[0] === "waiting") isHashInUse ||= laneOf(messageIn(bytes)) % priorityStep === this.hash
      if (kind === "hashed" && hashed.length < rowsAtOnce * rowsAtOnce) hashed.push({ position })
      if (kind === undefined || kind === "hashed") continue
      hasFound = true
      batchBytes += bytes.length
      const found = { position, ...(key[0] === "waiting" && { id: messageId(key, messageIn(bytes)) }) }
      if (batch.push(found) < rowsAtOnce && batchBytes < pageBytesMax) continue
      await this.remove(batch)
      batch = []
      batchBytes = 0
    }
    if (batch.length > 0) await this.remove(batch)
    // Keep the hashed rows while any message needs them, because another group can have the same hash.
    if (isHashInUse || hashed.length === 0) return hasFound
    while (hashed.length > 0) await this.remove(hashed.splice(0, rowsAtOnce))
    return true
  }

  /** Returns undefined for a row that must stay. */
  private kindOf(key: QueueKey, bytes: Uint8Array, nowMs: number): Kind | undefined {
    const [kind, timeMs] = key
    if (isMessageKey(key)) return this.hasMessage(key, messageIn(bytes)) ? "message" : undefined
    if (kind.startsWith(allSchedules.from[0])) {
      return valueIn<Schedule>(bytes).group === this.group ? "schedule" : undefined
    }
    if (kind === idKind) return this.hasLane(timeMs) ? "hashed" : undefined
    if (kind === "place") return this.hasLane(valueIn(bytes)) ? "hashed" : undefined
    if (kind === "kept") return this.hasId(valueIn<string>(bytes)) ? "named" : undefined
    if (kind === queueKeys.slot(this.group, 0)[0]) return valueIn<Slot>(bytes).endMs <= nowMs ? "named" : undefined
    // The id of an unfinished message stays, because that message can be of another group.
    const isKeptId = kind.startsWith(idKind) && this.hasId(kind.slice(idKind.length))
    return isKeptId && valueIn<IdClaim>(bytes).untilMs !== undefined ? "named" : undefined
  }

  private hasLane(lane: unknown): boolean {
    return typeof lane === "number" && lane < lanesEnd && lane % priorityStep === this.hash
  }

  private hasId(id: string | undefined): boolean {
    return this.idPrefix !== undefined && id?.startsWith(this.idPrefix) === true
  }

  /** A damaged message has no readable group, so it is recognized by its lane, its id or its remaining bytes. */
  private hasMessage(key: QueueKey, { group, id, isDamaged, value }: Message): boolean {
    if (!isDamaged) return group === this.group
    if (isInLane(key)) return this.hasLane(key[1])
    return this.hasId(id) || namesGroup(Buffer.from(value as Uint8Array), this.group)
  }

  private async remove(batch: ReadonlyArray<Found>): Promise<void> {
    const { host, messages } = this
    this.count += await host.write(async (tx) => {
      const [rows, txn] = [new QueueRows(tx, messages), tx.inner]
      const positions = batch.map(({ position }) => position)
      const values = await txn.getMany(positions)
      let count = await this.removeRows(rows, txn, positions, values)
      for (const { id, position } of batch.filter((_, at) => values[at] === undefined)) {
        const moved = id === undefined ? [] : await this.follow(rows, position, id)
        if (moved.length > 0) count += await this.removeRows(rows, txn, moved, await txn.getMany(moved))
      }
      return count
    })
  }

  /** Returns the new position of a message, if it has one. Only the id finds a message that has joined its lane. */
  private async follow(rows: QueueRows, before: Uint8Array, id: string): Promise<Array<Uint8Array>> {
    const claim = await rows.claims.get(...queueKeys.id(id))
    const found =
      (await rows.find(serialOf(keyOf(this.messages, before)))) ?? (claim && (await rows.find(claim.serial)))
    return found === undefined ? [] : [positionOf(this.messages, found[0])]
  }

  /** Checks each row again, because it may have changed since the pass began. Returns the number of messages. */
  private async removeRows(
    rows: QueueRows,
    txn: StoreTransaction,
    positions: ReadonlyArray<Uint8Array>,
    values: ReadonlyArray<Uint8Array | undefined>
  ): Promise<number> {
    const nowMs = await rows.nowMs()
    const removed: Array<Stored> = []
    const helpers: Array<QueueKey> = []
    for (const [at, position] of positions.entries()) {
      const [key, bytes] = [keyOf(this.messages, position), values[at]]
      const kind = bytes && this.kindOf(key, bytes, nowMs)
      if (bytes === undefined || kind === undefined) continue
      // Bypass the table, which cannot read a damaged row.
      txn.delete(position)
      if (kind === "schedule") {
        const { nextMs, serial } = valueIn<Schedule>(bytes)
        helpers.push(queueKeys.timer(nextMs, serial))
      }
      if (kind !== "message") continue
      const serial = serialOf(key)
      // Leave out the lease, so that `forget` does not free the slot.
      const message = without(messageIn(bytes), "lease")
      const id = message.id ?? (message.isDamaged && (await rows.locators.get(...queueKeys.locator(serial)))?.id)
      helpers.push(id && key[0] === "dead" ? queueKeys.deadId(id, serial) : queueKeys.givenDate(key[1], serial))
      removed.push([key, { ...message, group: this.group, ...(id && { id }) }])
    }
    await rows.messages.deleteMany(helpers)
    await rows.forget(removed, "dropped")
    return removed.length
  }
}

export const deleteGroup = async (
  host: QueueHost,
  messages: Messages,
  group: string,
  options: DeleteGroupOptions = {}
): Promise<number> => {
  const { name } = messages
  checkName(name, "the group", group)
  checkOptions(name, options, ["idPrefix"])
  if ("idPrefix" in options) checkName(name, "idPrefix", options.idPrefix)
  const deletion = new GroupDeletion(host, messages, group, options.idPrefix)
  try {
    for (let pass = 0; pass < passesMax; pass++) if (!(await deletion.pass())) return deletion.count
    throw errorIn(name, `the group ${shown(group)} keeps getting new messages. Stop its senders first`, "conflict")
  } catch (error) {
    const { count } = deletion
    throw count === 0 ? error : afterPart(error, count, `${count} messages were deleted before that`)
  }
}
