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
import type { KvTransaction } from "@reefkv/client/facade"
import { checkOptions } from "@reefkv/client/internal"
import {
  allSchedules,
  decodeRow,
  decodeValue,
  encodeValue,
  type IdClaim,
  isInLane,
  join,
  laneOf,
  lanesEnd,
  type Message,
  messageId,
  packKey,
  priorityMax,
  priorityStep,
  type QueueKey,
  queueKeys,
  queueMsOf,
  rowsOf,
  type Schedule,
  type Slot,
  serialOf,
  shown,
  tuplesWith,
  unpackKey
} from "@reefkv/format/internal"
import { afterPart } from "../calls/rowsChanged.ts"
import { errorIn } from "../errors/errors.ts"
import { pageBytesMax } from "../store/PageSize.ts"
import type { DeleteGroupOptions } from "./QueueAccess.ts"
import type { QueueHost } from "./QueueHost.ts"
import { QueueRows, without } from "./QueueRows.ts"
import { checkName, innerTransaction, type Messages } from "./queue.ts"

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

const decoded = (bytes: Uint8Array): unknown => decodeValue(decodeRow(bytes).encoded)

/** Returns a damaged message in the form that `DamagedMessages` would give it. */
const messageIn = (bytes: Uint8Array): Message => {
  const damaged: Message = { value: bytes, attempts: 0, isDamaged: true, hasPlace: true }
  try {
    const message = decoded(bytes) as Message
    return typeof message.attempts === "number" ? message : damaged
  } catch {
    return damaged
  }
}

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
      const key = this.keyAt(position)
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

  private keyAt(position: Uint8Array): QueueKey {
    const { keyTypes, name } = this.messages
    return unpackKey(position, keyTypes, rowsOf(name).length) as QueueKey
  }

  /** Returns undefined for a row that must stay. The casts are safe, because a key determines the type of its value. */
  private kindOf(key: QueueKey, bytes: Uint8Array, nowMs: number): Kind | undefined {
    const [kind, timeMs] = key
    if (isMessageKey(key)) return this.hasMessage(key, messageIn(bytes)) ? "message" : undefined
    if (kind.startsWith(allSchedules.from[0])) {
      return (decoded(bytes) as Schedule).group === this.group ? "schedule" : undefined
    }
    if (kind === idKind) return this.hasLane(timeMs) ? "hashed" : undefined
    if (kind === "place") return this.hasLane(decoded(bytes)) ? "hashed" : undefined
    if (kind === "kept") return this.hasId(decoded(bytes) as string) ? "named" : undefined
    if (kind === queueKeys.slot(this.group, 0)[0]) return (decoded(bytes) as Slot).endMs <= nowMs ? "named" : undefined
    // The id of an unfinished message stays, because that message can be of another group.
    const isKeptId = kind.startsWith(idKind) && this.hasId(kind.slice(idKind.length))
    return isKeptId && (decoded(bytes) as IdClaim).untilMs !== undefined ? "named" : undefined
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
      const [rows, txn] = [new QueueRows(tx, messages), innerTransaction(tx, { messages })]
      const values = await txn.getMany(batch.map(({ position }) => position))
      let count = 0
      for (const [at, { position }] of batch.entries()) {
        const bytes = values[at]
        if (bytes !== undefined && (await this.removeRow(rows, txn, position, bytes))) count += 1
      }
      for (const { id, position } of batch.filter((_, at) => values[at] === undefined)) {
        if (id !== undefined && (await this.removeMoved(rows, txn, position, id))) count += 1
      }
      return count
    })
  }

  /** Finds the message by its serial, or by its id if it has got a new serial in its lane. */
  private async removeMoved(rows: QueueRows, txn: KvTransaction, before: Uint8Array, id: string): Promise<boolean> {
    const claim = await rows.claims.get(...queueKeys.id(id))
    const found = (await rows.find(serialOf(this.keyAt(before)))) ?? (claim && (await rows.find(claim.serial)))
    if (found === undefined) return false
    const position = join(rowsOf(this.messages.name), packKey(found[0]))
    const bytes = await txn.get(position)
    return bytes !== undefined && this.removeRow(rows, txn, position, bytes)
  }

  /** Checks the row again, because it may have changed since the pass began. Returns whether it was a message. */
  private async removeRow(rows: QueueRows, txn: KvTransaction, position: Uint8Array, bytes: Uint8Array) {
    const key = this.keyAt(position)
    const kind = this.kindOf(key, bytes, await rows.nowMs())
    if (kind === undefined) return false
    // Bypass the table, which cannot read a damaged row.
    txn.delete(position)
    if (kind === "schedule") {
      const { nextMs, serial } = decoded(bytes) as Schedule
      await rows.names.delete(...queueKeys.timer(nextMs, serial))
    }
    if (kind !== "message") return false
    const serial = serialOf(key)
    // Leave out the lease, so that `forget` does not free the slot.
    const message = without(messageIn(bytes), "lease")
    const id = message.id ?? (await rows.locators.get(...queueKeys.locator(serial)))?.id
    if (id !== undefined && key[0] === "dead") await rows.deadIds.delete(...queueKeys.deadId(id, serial))
    await rows.dates.delete(...queueKeys.givenDate(key[1], serial))
    await rows.forget([[key, { ...message, group: this.group, ...(id !== undefined && { id }) }]], "dropped")
    return true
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
