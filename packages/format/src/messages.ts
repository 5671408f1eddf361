/**
 * The stored form of a queue. A queue is a collection without indexes, and everything that it stores is one of its rows:
 *
 *    ("waiting", due, sent, number)     → Message     waits, is delayed, or runs; see `stateOf`
 *    ("waiting", lane, sent, number)    → Message     is due, and has a priority or a group; see lanes.ts
 *    ("place", due, sent, number)       → Promotion   consumers must look at this message when it is due
 *    ("slot:" + group, n, 0, 0)         → Slot        one of the running jobs of a group
 *    ("dead", 0, sent, number)          → Message     a dead letter
 *    ("place", 0, sent, number)         → Locator     the `due` of a message with `hasPlace`
 *    ("id:" + id, 0, 0, 0)              → IdClaim     the message that has an id of the program
 *    ("id:", 0, 0, 0)                   → Pause       consumers take no message while this row exists
 *    ("id:", lane, 0, 0)                              the tail of a group's lane, which each sender deletes
 *    ("id:", lane, 0, 1)                → [key]       the front of a group's lane to which a message has come back
 *    ("id:", hash, 0, 2)                → keys        the messages that hold their group back
 *    ("id:", lane, 0, 3)                → [key]       the first delayed message of a group's lane
 *    ("id:", due, sent, number)         → GivenDate   the date of a message, if the database was ahead of its clock
 *    ("dead:" + id, 0, sent, number)    → true        a dead letter that has an id of the program
 *    ("schedule:" + name, 0, 0, 0)      → Schedule
 *    ("timer", next, sent, number)      → name        when a schedule is due
 *    ("kept", until, sent, number)      → id          when the IdClaim of a message that is done can be deleted
 *
 * Times are milliseconds of the database's time, but those of schedules and failures are dates. `sent` is the timestamp of the
 * transaction that has sent the message, and `number` orders the messages of one transaction.
 *
 * Older packages share a queue with this one. They know only the first two kinds of rows, and take every row from `waiting` on for a
 * message, so all other kinds must sort before it. They move and delete messages without the other rows, and copy the fields that they
 * do not know. So a `Locator`, an `IdClaim` and a `lease` are hints that a reader checks against the key of the message.
 */

export type QueueKey = [kind: string, timeMs: number, sent: bigint, number: number]

/** The last parts of a message's key, which stay the same when it moves, unless it joins the end of a lane. */
export type Serial = readonly [sent: bigint, number: number]

export interface Message {
  readonly value: unknown
  /** How many migrations the value has behind it; absent if none. */
  readonly version?: number
  /** The attempts that count towards a dead letter. Older packages add 1 when they take the message, this one when it has failed. */
  readonly attempts: number
  /** Why the last counted attempt has failed. */
  readonly error?: string
  /** Of a dead letter: the thrown error with its fields and its stack. */
  readonly stack?: string
  /** Of a dead letter: the errors behind the thrown one, outermost first. A thrown object that is no error is the first of them. */
  readonly causes?: ReadonlyArray<string>
  /** When it became a dead letter. Older packages store none of these three fields. */
  readonly failedMs?: number
  /** Its row could not be read, and `value` has the stored bytes. No handler gets it, even if it is resent. */
  readonly isDamaged?: true
  /** The attempts that lost their lease while other jobs could have been the cause. */
  readonly interrupted?: number
  /** Several attempts have lost their lease, so the next one runs alone in its process. */
  readonly isSuspect?: true
  /** It has a lane, and its job has postponed it. It joins the end of the lane when it is due. */
  readonly isPostponed?: true
  /** A consumer with `keepOrder` has taken it. While it waits for another attempt, its group waits too. */
  readonly holdsGroup?: true
  readonly lease?: MessageLease
  /** The id that the program gave it, or its generated id if its serial has changed. */
  readonly id?: string
  /** How long that id is refused after the message is done. */
  readonly keepMs?: number
  /** The message has a `Locator`. */
  readonly hasPlace?: true
  /** Absent if it is 0. */
  readonly priority?: number
  readonly group?: string
  /** In a lane: when it became due, unless that is when it was sent. */
  readonly dueMs?: number
  /** The schedule that has sent it, and the time for which it did. */
  readonly occurrence?: { readonly name: string; readonly atMs: number }
}

export interface MessageLease {
  /** The lease is void unless this is the time in the message's key. */
  readonly endMs: number
  /** The timestamp of the transaction that took the message. */
  readonly taken: bigint
  /** The process of the job, as `host:pid`. Packages before 0.6 do not store it. */
  readonly process?: string
  /** The job has begun, and no other job of its queue runs in its process. */
  readonly isAlone?: true
  /** The number of its slot, if the consumer has a limit for each group. */
  readonly slot?: number
}

/**
 * The lease of a running handler, which can outlast its message. The slot is free from `endMs` on, so a dead process keeps it for its
 * lease only. Packages before 0.6 store only `serial` and `endMs`.
 */
export interface Slot extends Partial<Pick<MessageLease, "process" | "taken">> {
  readonly serial: Serial
  readonly endMs: number
  /** The id that the program gave the message. */
  readonly id?: string
  /** The attempt has ended by a timeout or a stop, but the handler has not returned. */
  readonly isHung?: true
}

/** A handler without a timeout is never marked as hung, so tools show every handler that has run this long. */
export const longRunMs = 60_000

/** True if the message has the time of this row. Otherwise the earlier time or the lane that consumers must read again. */
export type Promotion = true | number

/** Tells the current key of a message, so that it can be found by its id. Its stored kind is "place". */
export interface Locator {
  readonly dueMs: number
  /** A copy of the message's, for the case that an older package deletes the message. */
  readonly id?: string
}

export interface IdClaim {
  readonly serial: Serial
  /** A copy of the message's, for the case that an older package deletes the message. */
  readonly keepMs?: number
  /** The message is done, and the id is refused until this time. */
  readonly untilMs?: number
  /** The messages whose jobs have sent this id again and have not ended, newest first. The first one gets the id back. */
  readonly earlier?: ReadonlyArray<Serial>
}

export interface Pause {
  readonly sinceMs: number
}

export interface Schedule extends Pick<Message, "group" | "priority" | "value" | "version"> {
  readonly cron: string
  readonly timeZone: string
  /** The first occurrence that was not sent yet. With `serial` it is the key of the schedule's timer. */
  readonly nextMs: number
  readonly serial: Serial
  /** No occurrence is sent while `last` waits or runs. */
  readonly overlap?: "skip"
  /** The latest message that it has sent, which has a locator. */
  readonly last?: Serial
  /** Unbroken runs of the values that `nextMs` has had. If the clock is set back, the occurrence before each is not sent again. */
  readonly runs?: ReadonlyArray<readonly [firstMs: number, lastMs: number]>
}

/** A date for which a message waits, and the clock offset of the database when the program gave it. */
export interface GivenDate {
  readonly atMs: number
  readonly leadMs: number
}

const idPrefix = "id:"
const schedulePrefix = "schedule:"

export const queueKeys = {
  waiting: (dueMs: number, serial: Serial): QueueKey => ["waiting", dueMs, ...serial],
  dead: (serial: Serial): QueueKey => ["dead", 0, ...serial],
  locator: (serial: Serial): QueueKey => ["place", 0, ...serial],
  id: (id: string): QueueKey => [idPrefix + id, 0, 0n, 0],
  /**
   * The key of the empty id, which no message can have. A kind of its own would harm 0.4: its tools tell a queue from a collection by
   * the kind of the first row, and would show a paused queue as a collection.
   */
  paused: (): QueueKey => [idPrefix, 0, 0n, 0],
  tail: (lane: number): QueueKey => [idPrefix, lane, 0n, 0],
  front: (lane: number): QueueKey => [idPrefix, lane, 0n, 1],
  hold: (hash: number): QueueKey => [idPrefix, hash, 0n, 2],
  delayed: (lane: number): QueueKey => [idPrefix, lane, 0n, 3],
  givenDate: (dueMs: number, serial: Serial): QueueKey => [idPrefix, dueMs, ...serial],
  deadId: (id: string, serial: Serial): QueueKey => [`dead:${id}`, 0, ...serial],
  schedule: (name: string): QueueKey => [schedulePrefix + name, 0, 0n, 0],
  /** It has no kind of its own for the same reason: 0.4 leaves it behind when it ends the message. */
  promote: (dueMs: number, serial: Serial): QueueKey => ["place", dueMs, ...serial],
  slot: (group: string, number: number): QueueKey => [`slot:${group}`, number, 0n, 0],
  timer: (atMs: number, serial: Serial): QueueKey => ["timer", atMs, ...serial],
  kept: (untilMs: number, serial: Serial): QueueKey => ["kept", untilMs, ...serial]
}

/** The keys of all schedules. A semicolon is the character after a colon. */
export const allSchedules: { readonly from: [string]; readonly to: [string] } = {
  from: [schedulePrefix],
  to: ["schedule;"]
}

export const scheduleNameOf = ([kind]: QueueKey): string => kind.slice(schedulePrefix.length)

export const allSlots: typeof allSchedules = { from: ["slot:"], to: ["slot;"] }

export const groupOfSlot = ([kind]: QueueKey): string => kind.slice(allSlots.from[0].length)

export const serialOf = ([, , sent, number]: QueueKey): Serial => [sent, number]

/** The id of a message to which the program gave none. */
export const generatedId = ([sent, number]: Serial): string => `${sent}-${number}`

export const messageId = (key: QueueKey, message: Message): string => message.id ?? generatedId(serialOf(key))

/** The attempts that have ended, as programs see them. */
export const attemptsOf = ({ attempts, interrupted = 0 }: Message): number => attempts + interrupted

/**
 * Whether a consumer took the message and has not given it back. Then the time in its key is the end of the lease. Older packages store
 * no lease: their first attempt shows as an attempt without an error, and later ones cannot be told from the wait for a retry.
 */
export const isTaken = ([, dueMs]: QueueKey, { attempts, error, lease }: Message): boolean =>
  lease?.endMs === dueMs || (attempts > 0 && error === undefined)

export type MessageState = "waiting" | "delayed" | "running" | "dead"

/** For a row of the kind "waiting" or "dead". A message whose lease has ended waits, and one before a retry is delayed. */
export const stateOf = (key: QueueKey, message: Message, nowMs: number): MessageState => {
  if (key[0] === "dead") return "dead"
  if (key[1] <= nowMs) return "waiting"
  return isTaken(key, message) ? "running" : "delayed"
}

/** Whether a stored shape is that of a queue. A collection can have the same one, so check the first row with `isQueueKey` too. */
export const isQueueShape = (shape: Record<"index" | "key" | "unique", ReadonlyArray<string>>): boolean =>
  shape.key.join() === "string,number,bigint,number" && shape.index.length + shape.unique.length === 0

export const isQueueKey = ([kind]: ReadonlyArray<unknown>): boolean =>
  typeof kind === "string" && /^(?:(?:waiting|dead|place|timer|kept)$|(?:id|dead|schedule|slot):)/.test(kind)
