/**
 * Where a message with a priority or a group waits while it is due. Each pair of a priority and a group has a *lane*: a number below 1
 * that takes the place of the time in the message's key.
 *
 *    lane = ((100 - priority) * 2^44 + hash of the group) / 2^52         the hash is 0 without a group
 *
 * So a consumer finds the highest priority first, and passes a whole group with one seek. Older packages read a lane as a time in the
 * past, and take the message like any other. Two groups with the same hash share one position in the round robin, but not their limit.
 */
import type { Message, QueueKey } from "./messages.ts"
import { msOf } from "./timestamps.ts"

/** Priorities go from its negative to it. It is a part of the stored form. */
export const priorityMax = 100
/** The first time that is no lane. */
export const lanesEnd = 1

/**
 * The time of a timestamp in a queue. A clock at 0, as fake timers have it, would put messages among the lanes, so the first
 * millisecond counts as the second.
 */
export const queueMsOf = (timestamp: bigint): number => Math.max(lanesEnd, msOf(timestamp))

/**
 * When a delay that begins at the timestamp ends, or `notBeforeMs` if that is later. It counts from the true time, but a
 * message for a later time is never due at once.
 */
export const queueMsAfter = (timestamp: bigint, delayMs: number, notBeforeMs = 0): number => {
  const nowMs = msOf(timestamp)
  const dueMs = Math.max(nowMs + delayMs, notBeforeMs)
  if (nowMs >= lanesEnd) return dueMs
  return dueMs === 0 ? lanesEnd : Math.max(lanesEnd + 1, dueMs)
}

/** The distance between two lanes, and between two priorities. */
export const laneStep = 2 ** -52
export const priorityStep = 2 ** -8

/** The search for the oldest waiting message reads so many pages of lanes. With more lanes it finds the oldest of a sample. */
export const lanePagesMax = 256

const hashes = priorityStep / laneStep

export const hasLane = ({ group, priority = 0 }: Message): boolean => group !== undefined || priority !== 0

export const isInLane = ([kind, timeMs]: QueueKey): boolean => kind === "waiting" && timeMs < lanesEnd

export const laneOf = ({ group, priority = 0 }: Pick<Message, "group" | "priority">): number =>
  (priorityMax - priority) * priorityStep + (group === undefined ? 0 : hashOf(group) * laneStep)

/** The lane of the same priority without a group. */
export const firstLaneAt = (lane: number): number => lane - (lane % priorityStep)

/** When a waiting message is or was due. */
export const dueMsOf = (key: QueueKey, { dueMs }: Pick<Message, "dueMs">): number =>
  isInLane(key) ? (dueMs ?? queueMsOf(key[2])) : key[1]

/** FNV-1a with 64 bits over the UTF-8 bytes, reduced to a number from 1 to 2^44 - 1. */
const hashOf = (group: string): number => {
  let hash = 0xcbf29ce484222325n
  for (const byte of new TextEncoder().encode(group)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n)
  return Number(hash % BigInt(hashes - 1)) + 1
}
