/** Reads the messages, dead letters and schedules of a queue. */

import type { Snapshot } from "@reefkv/client"
import { invalidArgument, type KvError } from "@reefkv/wire"
import { Effect, Option, Stream } from "effect"
import { packKey } from "../../format/key.ts"
import { queueMsOf } from "../../format/lanes.ts"
import { keyBytesMax, rowsOf, tuplesWith } from "../../format/layout.ts"
import {
  allSchedules,
  generatedId,
  type MessageState,
  queueKeys,
  type Serial,
  scheduleNameOf
} from "../../format/messages.ts"
import { shown, textOf } from "../../format/shown.ts"
import { collectionNamed, isStoredQueue } from "./collections.ts"
import { boundsOfTools, countMessages } from "./counts.ts"
import { GroupSearch } from "./GroupSearch.ts"
import { keyIn, rangeOfState } from "./QueueReader.ts"
import { findFailures } from "./queueFailures.ts"
import { progressOf } from "./queueStatus.ts"
import {
  clockOffsetOf,
  firstKeyIn,
  isIn,
  isPositionIn,
  type Paging,
  type Reads,
  scanRanges,
  valueAt
} from "./ranges.ts"
import { readQueue } from "./readQueue.ts"
import { asSerial, fieldsIn, queueKeyIn, type StoredMessage, serialIn, storedMessage } from "./storedMessage.ts"
import { packedIn } from "./storedRow.ts"

const schedulesMax = 200
/**
 * The maximum number of waiting messages that are scanned for a message that has no `Locator` row. The scan starts at
 * the message that is due first.
 */
const searchedMax = 100_000

/** Fails unless `name` is a queue. Returns the current time of the database. */
export const checkQueue = Effect.fnUntraced(function* (reads: Reads, name: string) {
  const shape = yield* collectionNamed(reads, name)
  if (yield* isStoredQueue(reads, name, shape)) return queueMsOf(yield* reads.timestamp)
  return yield* invalidArgument(`${shown(name)} is a collection, not a queue`)
})

export const statusOfQueue = Effect.fnUntraced(function* (reads: Snapshot, name: string) {
  return yield* readQueue(reads, name, yield* checkQueue(reads, name), async (queue) => {
    const counts = await countMessages(queue, boundsOfTools)
    const failures = await findFailures(queue, { readsWaiting: counts.waiting.count > 0 })
    return { counts, ...(await progressOf(queue)), ...failures }
  })
})

/**
 * Returns the status of a queue, and its schedules ordered by name. `preview` turns a schedule's value, which can be
 * large, into a short text.
 */
export const queueSummary = Effect.fnUntraced(function* (
  reads: Snapshot,
  queue: string,
  preview: (value: unknown) => string
) {
  const status = yield* statusOfQueue(reads, queue)
  const range = { start: keyIn(queue, allSchedules.from), end: keyIn(queue, allSchedules.to) }
  const schedules = yield* reads.scan({ ...range, limit: schedulesMax + 1 }).pipe(
    Stream.map(([storedKey, bytes]) => {
      const key = queueKeyIn(queue, storedKey)
      const { cron, nextMs, timeZone, value } = fieldsIn(bytes)
      const isDamaged = typeof cron !== "string"
      return {
        name: key === undefined ? shown(storedKey) : scheduleNameOf(key),
        cron: isDamaged ? "cannot be decoded" : cron,
        timeZone: textOf(timeZone ?? ""),
        nextMs: typeof nextMs === "number" ? nextMs : Number.NaN,
        preview: preview(isDamaged ? bytes : value)
      }
    }),
    Stream.runCollect
  )
  return {
    ...status,
    schedules: schedules.slice(0, schedulesMax),
    hasMoreSchedules: schedules.length > schedulesMax
  }
})

/**
 * Streams the messages in the key range of a state. Messages are ordered by lane and then by due time, and dead letters
 * by the time they were sent. Running and delayed messages share a range, so the caller receives both kinds, and
 * decides how many messages of the unwanted kind it skips.
 */
export const messagesIn = (
  reads: Reads,
  queue: string,
  state: MessageState,
  paging: Paging = {}
): Stream.Stream<StoredMessage, KvError> =>
  Stream.unwrap(
    Effect.gen(function* () {
      const nowMs = yield* checkQueue(reads, queue)
      // Accept any position in the queue. The ranges move with time, so the previous page may have ended outside the
      // current range.
      if (paging.after !== undefined && !isPositionIn(rowsOf(queue), paging.after)) {
        return yield* invalidArgument(`the page does not begin at a message of ${queue}`)
      }
      const entries = scanRanges(reads, [rangeOfState(queue, state, nowMs)], paging)
      const clockOffsetMs = yield* clockOffsetOf(reads)
      return Stream.map(entries, ([key, bytes]) => storedMessage(queue, key, bytes, nowMs, clockOffsetMs))
    })
  )

/** What a purge would delete now. The count is exact, so it reads the whole backlog. */
export const backlogOf = Effect.fnUntraced(function* (reads: Reads, queue: string, state: "waiting" | "delayed") {
  const nowMs = yield* checkQueue(reads, queue)
  const count = yield* state === "waiting"
    ? Stream.runCount(reads.scan({ ...rangeOfState(queue, state, nowMs), keysOnly: true }))
    : Stream.runCount(Stream.filter(messagesIn(reads, queue, state), (message) => message.state === state))
  return { queue, state, count, sentBeforeMs: nowMs + 1 - (yield* clockOffsetOf(reads)) }
})

/** What a purge of a group would delete now: its waiting and delayed messages, or only those in `state`. The count is exact. */
export const backlogOfGroup = Effect.fnUntraced(function* (
  reads: Snapshot,
  queue: string,
  group: string,
  state?: "waiting" | "delayed"
) {
  if (group === "") return yield* invalidArgument("the name of the group must not be empty")
  const nowMs = yield* checkQueue(reads, queue)
  let count = 0
  for (const search = new GroupSearch(queue, group); !search.isDone;) {
    const page = yield* readQueue(reads, queue, nowMs, (rows) => search.nextPage(rows))
    count += page.filter((message) => (state ? message.state === state : message.state !== "running")).length
  }
  return { queue, group, ...(state && { state }), count, sentBeforeMs: nowMs + 1 - (yield* clockOffsetOf(reads)) }
})

/**
 * Streams the dead letters with this id. It scans all dead letters, because older releases store no index row from an
 * id to its dead letter.
 */
export const deadLettersWith = (reads: Reads, queue: string, id: string, paging: Paging = {}) =>
  Stream.filter(messagesIn(reads, queue, "dead", paging), (letter) => letter.id === id)

/** Returns the dead letter at the stored key `position`, or undefined if there is none or it has another id. */
export const deadLetterAt = Effect.fnUntraced(function* (
  reads: Reads,
  queue: string,
  id: string,
  position: Uint8Array
) {
  const bytes = isIn(rangeOfState(queue, "dead", 0), position) ? yield* valueAt(reads, position) : undefined
  const letter = bytes && storedMessage(queue, position, bytes, 0)
  return letter?.id === id ? letter : undefined
})

export const hasDeadLetters = (reads: Reads, queue: string): Effect.Effect<boolean, KvError> =>
  Effect.map(firstKeyIn(reads, rangeOfState(queue, "dead", 0)), (key) => key !== undefined)

/**
 * Returns the candidate serials of the message with this id. The id was either given by the program, or generated by
 * the queue.
 */
const serialsOf = Effect.fnUntraced(function* (reads: Reads, queue: string, id: string) {
  const [, sent, number] = /^(\d{1,20})-(\d{1,16})$/.exec(id) ?? []
  const claim = fieldsIn(yield* valueAt(reads, keyIn(queue, queueKeys.id(id))))
  const [kind] = queueKeys.deadId(id, [0n, 0])
  const letters = keyIn(queue, [kind])
  const letter = letters.length > keyBytesMax ? undefined : yield* firstKeyIn(reads, tuplesWith(letters))
  return [
    asSerial(claim["serial"]),
    letter && serialIn(queue, letter),
    sent === undefined ? undefined : asSerial([BigInt(sent), Number(number)])
  ]
})

const searchWaiting = Effect.fnUntraced(function* (reads: Reads, queue: string, serial: Serial) {
  const ending = Buffer.from(packKey(serial))
  let searched = 0
  const found = yield* reads
    .scan({ ...tuplesWith(keyIn(queue, ["waiting"])), keysOnly: true, limit: searchedMax })
    .pipe(
      Stream.filter(([key]) => {
        searched++
        return ending.equals(key.subarray(-ending.length))
      }),
      Stream.runHead
    )
  if (Option.isSome(found) || searched < searchedMax) return Option.getOrUndefined(found)?.[0]
  const limit = searchedMax.toLocaleString("en")
  return yield* invalidArgument(
    `the message ${generatedId(serial)} is not among the first ${limit} of ${queue}, and no more are searched`
  )
})

/**
 * Finds the message or dead letter with this id, even if its key has changed. `position` is its last known key. Returns
 * undefined if the message is done, cancelled or discarded.
 */
export const messageAt = Effect.fnUntraced(function* (
  reads: Reads,
  queue: string,
  id: string,
  position?: Uint8Array
): Effect.fn.Return<StoredMessage | undefined, KvError> {
  const nowMs = yield* checkQueue(reads, queue)
  const ranges = (["waiting", "delayed", "dead"] as const).map((state) => rangeOfState(queue, state, nowMs))
  const at = Effect.fnUntraced(function* (key: Uint8Array | undefined) {
    if (key === undefined || !ranges.some((range) => isIn(range, key))) return undefined
    const bytes = yield* valueAt(reads, key)
    const message = bytes && storedMessage(queue, key, bytes, nowMs, yield* clockOffsetOf(reads))
    return message?.id === id ? message : undefined
  })
  const unmoved = yield* at(position ?? packedIn(rowsOf(queue), id))
  if (unmoved !== undefined) return unmoved
  const serials = [position && serialIn(queue, position), ...(yield* serialsOf(reads, queue, id))]
  const distinct = new Map(serials.flatMap((serial) => (serial === undefined ? [] : [[generatedId(serial), serial]])))
  for (const serial of distinct.values()) {
    const { dueMs } = fieldsIn(yield* valueAt(reads, keyIn(queue, queueKeys.locator(serial))))
    const message =
      (yield* at(keyIn(queue, queueKeys.dead(serial)))) ??
      (yield* at(typeof dueMs === "number" ? keyIn(queue, queueKeys.waiting(dueMs, serial)) : undefined)) ??
      (yield* at(yield* searchWaiting(reads, queue, serial)))
    if (message !== undefined) return message
  }
  return undefined
})
