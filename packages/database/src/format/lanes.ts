/**
 * Lanes order the due messages that have a priority or a group. Each pair of a priority and a group has a *lane*: a
 * number below 1 that replaces the due time in the message's key.
 *
 *     lane = ((100 - priority) * 2^44 + hash of the group) / 2^52         the hash is 0 without a group
 *
 * A consumer therefore finds the highest priority first, and can skip a whole group with one seek. Older releases read
 * a lane as a time in the past, and take the message like any other. Two groups with the same hash share one position
 * in the round robin, but each keeps its own concurrency limit.
 */
import type { Message, QueueKey } from "./messages.ts"
import { msOf } from "./timestamps.ts"

/** Priorities range from `-priorityMax` to `priorityMax`. This number is part of the storage format. */
export const priorityMax = 100
/** The boundary between lanes and times: a value in a key is a lane if it is below this number. */
export const lanesEnd = 1

/**
 * Converts a timestamp to a time for a queue's keys. The result is at least 1, because time 0, which fake timers can
 * produce, would be mistaken for a lane.
 */
export const queueMsOf = (timestamp: bigint): number => Math.max(lanesEnd, msOf(timestamp))

/**
 * Returns the due time for a delay that begins at `timestamp`, or `notBeforeMs` if that is later. If the clock is at 0,
 * the delay still counts from 0, but the result is raised so that it is not a lane and a delayed message is not due at
 * once.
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

const hashes = priorityStep / laneStep

export const hasLane = ({ group, priority = 0 }: Message): boolean => group !== undefined || priority !== 0

export const isInLane = ([kind, timeMs]: QueueKey): boolean => kind === "waiting" && timeMs < lanesEnd

export const laneOf = ({ group, priority = 0 }: Pick<Message, "group" | "priority">): number =>
  (priorityMax - priority) * priorityStep + (group === undefined ? 0 : hashOf(group) * laneStep)

/** Returns the first lane of the same priority, which is the lane for messages without a group. */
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
