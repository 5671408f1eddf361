/** Decodes the messages of queues. A corrupt message is still listed, with the information that its key provides. */
import { compareBytes, hex } from "@reefkv/wire"
import { packKey, problemOf, unpackKey } from "../../format/key.ts"
import { dueMsOf } from "../../format/lanes.ts"
import { decodeRow, join, rowsOf } from "../../format/layout.ts"
import {
  attemptsOf,
  type Message,
  type MessageState,
  messageId,
  type QueueKey,
  type Serial,
  serialOf,
  stateOf
} from "../../format/messages.ts"
import { msOf } from "../../format/timestamps.ts"
import { decodeValue } from "../../format/values.ts"
import { packedIdStart, unlessForeign } from "./storedRow.ts"

export interface StoredMessage {
  /** Its stored key. */
  readonly position: Uint8Array
  readonly id: string
  /** Undefined if the key is damaged. */
  readonly serial: Serial | undefined
  readonly state: MessageState
  /** NaN if the key is damaged. */
  readonly sentMs: number
  /** When the message is or was due, or when its lease ends. NaN for a dead letter, and if the key is corrupt. */
  readonly dueMs: number
  /**
   * `process` and `startedMs` say where and when a running job started. If the job is not running or its consumer has
   * not stored them, they are undefined and NaN.
   */
  readonly process: string | undefined
  readonly startedMs: number
  readonly priority: number
  readonly group: string | undefined
  readonly attempts: number
  readonly error: string | undefined
  /** True if the job has postponed the message. Only a message with a priority or a group stores this. */
  readonly isPostponed: boolean
  /**
   * `stack`, `causes` and `failedMs` describe the failure of a dead letter. Older releases do not store them, and
   * `failedMs` is then NaN.
   */
  readonly stack: string | undefined
  readonly causes: ReadonlyArray<string>
  readonly failedMs: number
  readonly value: unknown
  readonly version: number
  /** True if the row could not be decoded as a message. `value` then contains the stored bytes. */
  readonly isDamaged: boolean
}

const keyTypes = ["string", "number", "bigint", "number"]

/** Parses a stored key. Returns undefined if it is not a valid key of this queue. */
export const queueKeyIn = (queue: string, storedKey: Uint8Array): QueueKey | undefined => {
  const head = rowsOf(queue)
  if (compareBytes(storedKey.subarray(0, head.length), head) !== 0) return undefined
  const key = unlessForeign(() => unpackKey(storedKey, keyTypes, head.length))
  return key?.map((part) => typeof part).join() === keyTypes.join() ? (key as QueueKey) : undefined
}

export const serialIn = (queue: string, storedKey: Uint8Array): Serial | undefined => {
  const key = queueKeyIn(queue, storedKey)
  return key && serialOf(key)
}

export const asSerial = (value: unknown): Serial | undefined => {
  const [sent, number] = Array.isArray(value) ? value : []
  return problemOf(sent, "bigint") === undefined && problemOf(number, "number") === undefined
    ? [sent, number]
    : undefined
}

/** Extracts the process and the start time from a stored lease or slot. */
export const startIn = (lease: unknown, clockOffsetMs = 0): Pick<StoredMessage, "process" | "startedMs"> => {
  const { process, taken }: Record<string, unknown> = Object(lease)
  return {
    process: typeof process === "string" ? process : undefined,
    startedMs: typeof taken === "bigint" ? msOf(taken) - clockOffsetMs : Number.NaN
  }
}

/** Decodes the fields of any row of a queue. Returns an empty object if the row is missing or corrupt. */
export const fieldsIn = (bytes: Uint8Array | undefined): Readonly<Record<string, unknown>> => ({
  ...(bytes && unlessForeign(() => Object(decodeValue(decodeRow(bytes).encoded))))
})

const messageIn = (bytes: Uint8Array): Message | undefined => {
  const fields = fieldsIn(bytes)
  const has = (name: string, type: string) => fields[name] === undefined || typeof fields[name] === type
  const isMessage =
    typeof fields["attempts"] === "number" &&
    has("interrupted", "number") &&
    has("version", "number") &&
    has("dueMs", "number") &&
    has("priority", "number") &&
    has("group", "string") &&
    has("error", "string") &&
    has("id", "string")
  return isMessage ? (fields as unknown as Message) : undefined
}

/**
 * Extracts the failure details of a dead letter. A field of the wrong type is left out, and does not make the message
 * count as corrupt.
 */
const failureIn = ({ causes, failedMs, stack }: Message) => ({
  stack: typeof stack === "string" ? stack : undefined,
  causes: Array.isArray(causes) ? causes.filter((cause): cause is string => typeof cause === "string") : [],
  failedMs: typeof failedMs === "number" ? failedMs : Number.NaN
})

export const storedMessage = (
  queue: string,
  position: Uint8Array,
  bytes: Uint8Array,
  nowMs: number,
  clockOffsetMs = 0
): StoredMessage => {
  const key = queueKeyIn(queue, position)
  const decoded = key && messageIn(bytes)
  const message: Message = decoded ?? { value: bytes, attempts: 0 }
  const { error, group, priority = 0, value, version = 0 } = message
  const isLeased = key !== undefined && key[1] > nowMs && message.lease?.endMs === key[1]
  const common = {
    position,
    serial: key && serialOf(key),
    priority,
    group,
    attempts: attemptsOf(message),
    error,
    isPostponed: message.isPostponed === true,
    ...failureIn(message),
    ...startIn(isLeased ? message.lease : undefined, clockOffsetMs),
    value,
    version,
    isDamaged: decoded === undefined
  }
  if (key !== undefined) {
    const state = stateOf(key, message, nowMs)
    const dueMs = state === "dead" ? Number.NaN : dueMsOf(key, message) - clockOffsetMs
    return { ...common, id: messageId(key, message), state, sentMs: msOf(key[2]) - clockOffsetMs, dueMs }
  }
  const isBefore = (...parts: ReadonlyArray<string | number>) =>
    compareBytes(position, join(rowsOf(queue), packKey(parts))) < 0
  const state = isBefore("waiting") ? "dead" : isBefore("waiting", nowMs + 1) ? "waiting" : "delayed"
  const id = `${packedIdStart}${hex(position.subarray(rowsOf(queue).length))}`
  return { ...common, id, state, sentMs: Number.NaN, dueMs: Number.NaN }
}
