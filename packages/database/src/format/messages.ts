/**
 * The storage format of a queue. A queue is a collection without indexes, and everything that it stores is a row of
 * that collection:
 *
 *     ("waiting", due, sent, number)    → Message     is waiting, delayed or running; see `stateOf`
 *     ("waiting", lane, sent, number)   → Message     is due, and has a priority or a group; see lanes.ts
 *     ("place", due, sent, number)      → Promotion   consumers must look at this message when it is due
 *     ("slot:" + group, n, 0, 0)        → Slot        one of the running jobs of a group
 *     ("dead", 0, sent, number)         → Message     a dead letter
 *     ("place", 0, sent, number)        → Locator     the `due` of a message with `hasPlace`
 *     ("id:" + id, 0, 0, 0)             → IdClaim     the message that has this user-given id
 *     ("id:", 0, 0, 0)                  → Pause       consumers take no message while this row exists
 *     ("id:", lane, 0, 0)                             the lane's tail; each sender deletes it to cause a conflict
 *     ("id:", lane, 0, 1)               → [key]       the lane's front, after a message has returned to the lane
 *     ("id:", hash, 0, 2)               → keys        the messages that block their group
 *     ("id:", lane, 0, 3)               → [key]       the first delayed message of a group's lane
 *     ("id:", due, sent, number)        → GivenDate   a message's date, if the database's time was ahead of the clock
 *     ("dead:" + id, 0, sent, number)   → true        a dead letter that has a user-given id
 *     ("schedule:" + name, 0, 0, 0)     → Schedule
 *     ("timer", next, sent, number)     → name        when a schedule is due
 *     ("kept", until, sent, number)     → id          when the IdClaim of a finished message can be deleted
 *
 * Times are milliseconds of the database's time, except that schedules and failures store wall-clock dates. `sent` is
 * the timestamp of the transaction that sent the message, and `number` orders the messages of one transaction.
 *
 * Readers treat every row from `waiting` on as a message, so all other kinds must sort before `waiting`. Writers copy
 * the fields of a message that they do not know.
 *
 * Releases before 0.5 moved and deleted messages without updating all other rows. Until a queue's shape has
 * `isRepaired`, its locators, id claims, promotions and the id rows of its dead letters can be stale or missing.
 */

export type QueueKey = [kind: string, timeMs: number, sent: bigint, number: number]

/**
 * The last two parts of a message's key, which identify the message. They stay the same when the message moves, unless
 * it moves to the end of a lane.
 */
export type Serial = readonly [sent: bigint, number: number]

export interface Message {
  readonly value: unknown
  /** The number of migrations that have been applied to the value. Absent if there are none. */
  readonly version?: number
  /**
   * The number of attempts that count towards the limit for a dead letter. This release adds 1 when an attempt has
   * failed; older releases add 1 when they take the message.
   */
  readonly attempts: number
  /** Why the last counted attempt has failed. */
  readonly error?: string
  /** The thrown error with its fields and its stack trace. Set only on a dead letter. */
  readonly stack?: string
  /**
   * The chain of causes of the thrown error, outermost first. If the thrown object was not an Error, it is the first
   * item. Set only on a dead letter.
   */
  readonly causes?: ReadonlyArray<string>
  /** When the message became a dead letter. Older releases store neither this field, nor `stack` or `causes`. */
  readonly failedMs?: number
  /**
   * Set if the message's row could not be decoded; `value` then contains the stored bytes. Such a message never reaches
   * a handler, even if it is resent.
   */
  readonly isDamaged?: true
  /** The number of attempts that lost their lease while other jobs were running, which may have been the cause. */
  readonly interrupted?: number
  /** Set after several attempts have lost their lease. The next attempt then runs alone in its process. */
  readonly isSuspect?: true
  /**
   * Set if the message has a lane and its job has postponed it. The message joins the end of the lane when it is due.
   */
  readonly isPostponed?: true
  /**
   * Set if a consumer with `keepOrder` has taken the message. While the message waits for a retry, its whole group
   * waits too.
   */
  readonly holdsGroup?: true
  readonly lease?: MessageLease
  /** The user-given id of the message, or its original generated id if its serial has changed. */
  readonly id?: string
  /** How long `id` cannot be reused after the message is done. */
  readonly keepMs?: number
  /**
   * Set on a follower: a message that was sent while a job with its id ran, and that waits for the end of that job. The
   * value is the due time that the sender gave. The key's time is later, and only says when to check the job again.
   * Also set on a replacement that waits for a job; see followers.ts.
   */
  readonly followsAtMs?: number
  /** Set if `job.again` or a `send` with `replace` has sent the message. */
  readonly isSuccessor?: true
  /** Set if the message has a `Locator` row. */
  readonly hasPlace?: true
  /** The message's priority. Absent if it is 0. */
  readonly priority?: number
  readonly group?: string
  /** When a message in a lane became due. Absent if it was due when it was sent. */
  readonly dueMs?: number
  /** The name of the schedule that sent the message, and the scheduled time. */
  readonly occurrence?: { readonly name: string; readonly atMs: number }
}

export interface MessageLease {
  /** The end of the lease. The lease is valid only if this equals the time in the message's key. */
  readonly endMs: number
  /** The timestamp of the transaction that took the message. */
  readonly taken: bigint
  /** The process of the job, as `host:pid`. Packages before 0.6 do not store it. */
  readonly process?: string
  /** Set once the job has begun, if no other job of its queue runs in its process. */
  readonly isAlone?: true
  /** The number of the `Slot` that the job occupies, if the consumer limits concurrency per group. */
  readonly slot?: number
}

/**
 * One unit of a group's concurrency limit, leased by a running handler. It can outlast the handler's message. The slot
 * is free from `endMs` on, so a dead process blocks it only until the lease ends. Releases before 0.6 store only
 * `serial` and `endMs`.
 */
export interface Slot extends Partial<Pick<MessageLease, "process" | "taken">> {
  readonly serial: Serial
  readonly endMs: number
  /** The id that the program gave the message. */
  readonly id?: string
  /** The attempt has ended by a timeout or a stop, but the handler has not returned. */
  readonly isHung?: true
}

/**
 * Tools show every handler that has run for this long. The flag `isHung` is not enough, because it is never set for a
 * handler without a timeout.
 */
export const longRunMs = 60_000

/**
 * The value of a row that makes consumers look at a message at the time in the row's key. `true` means that the
 * message's key has this same time. A number is an earlier time or a lane from which consumers must read again.
 */
export type Promotion = true | number

/**
 * Records the time in a message's current key, so that the message can be found by its id. The row's stored kind is
 * "place".
 */
export interface Locator {
  readonly dueMs: number
  /** A copy of the message's `id`, in case the message is damaged or lost. */
  readonly id?: string
}

export interface IdClaim {
  readonly serial: Serial
  /** A copy of the message's `keepMs`, which a successor inherits. */
  readonly keepMs?: number
  /** Set when the message is done: the time until which the id cannot be reused. */
  readonly untilMs?: number
  /**
   * The unfinished messages whose jobs have sent a new message with this same id, newest first. When the current holder
   * of the id ends, the id returns to the first of them.
   */
  readonly earlier?: ReadonlyArray<Serial>
  /** The messages that have ended since the last send, and returned the id. Their jobs may still send a successor. */
  readonly ended?: ReadonlyArray<Serial>
  /** The follower, which gets the id when all those messages have ended. It may have been deleted since. */
  readonly next?: Serial
}

export interface Pause {
  readonly sinceMs: number
}

export interface Schedule extends Pick<Message, "group" | "priority" | "value" | "version"> {
  readonly cron: string
  readonly timeZone: string
  /**
   * The time of the first occurrence that has not been sent yet. Together with `serial`, it forms the key of the
   * schedule's timer row.
   */
  readonly nextMs: number
  readonly serial: Serial
  /** If set, no occurrence is sent while the message `last` is waiting or running. */
  readonly overlap?: "skip"
  /** The latest message that the schedule has sent. That message has a `Locator`. */
  readonly last?: Serial
  /**
   * The recent unbroken periods that `nextMs` has passed through. They prevent duplicates after the clock is set back:
   * an occurrence is not sent again if the following occurrence lies in such a period.
   */
  readonly runs?: ReadonlyArray<readonly [firstMs: number, lastMs: number]>
}

/** The wall-clock date for which a message waits, and the database's clock offset when the program gave that date. */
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
   * The key of the pause row. It is the key of the empty id, which no message can have. The row has no kind of its own
   * because the tools of release 0.4 recognize a queue by the kind of its first row, and would show a paused queue as a
   * collection.
   */
  paused: (): QueueKey => [idPrefix, 0, 0n, 0],
  tail: (lane: number): QueueKey => [idPrefix, lane, 0n, 0],
  front: (lane: number): QueueKey => [idPrefix, lane, 0n, 1],
  hold: (hash: number): QueueKey => [idPrefix, hash, 0n, 2],
  delayed: (lane: number): QueueKey => [idPrefix, lane, 0n, 3],
  givenDate: (dueMs: number, serial: Serial): QueueKey => [idPrefix, dueMs, ...serial],
  deadId: (id: string, serial: Serial): QueueKey => [`dead:${id}`, 0, ...serial],
  schedule: (name: string): QueueKey => [schedulePrefix + name, 0, 0n, 0],
  /**
   * The key of a `Promotion` row. It reuses the kind "place", because release 0.4 leaves the row behind when it ends
   * the message, and its tools would mistake a queue whose first row has an unknown kind for a collection.
   */
  promote: (dueMs: number, serial: Serial): QueueKey => ["place", dueMs, ...serial],
  slot: (group: string, number: number): QueueKey => [`slot:${group}`, number, 0n, 0],
  timer: (atMs: number, serial: Serial): QueueKey => ["timer", atMs, ...serial],
  kept: (untilMs: number, serial: Serial): QueueKey => ["kept", untilMs, ...serial]
}

/** The key range of all schedules. The semicolon is the character that follows the colon. */
export const allSchedules: { readonly from: [string]; readonly to: [string] } = {
  from: [schedulePrefix],
  to: ["schedule;"]
}

export const scheduleNameOf = ([kind]: QueueKey): string => kind.slice(schedulePrefix.length)

export const allSlots: typeof allSchedules = { from: ["slot:"], to: ["slot;"] }

export const groupOfSlot = ([kind]: QueueKey): string => kind.slice(allSlots.from[0].length)

export const serialOf = ([, , sent, number]: QueueKey): Serial => [sent, number]

/** Returns the id of a message that has no user-given id. */
export const generatedId = ([sent, number]: Serial): string => `${sent}-${number}`

export const messageId = (key: QueueKey, message: Message): string => message.id ?? generatedId(serialOf(key))

/** Returns the number of finished attempts as programs see it, which includes interrupted attempts. */
export const attemptsOf = ({ attempts, interrupted = 0 }: Message): number => attempts + interrupted

/**
 * True if a consumer has taken the message and not released it. The time in the message's key is then the end of the
 * lease. Older releases store no lease. Their first attempt is recognized as an attempt without an error, but their
 * later attempts look the same as waiting for a retry.
 */
export const isTaken = ([, dueMs]: QueueKey, { attempts, error, lease }: Message): boolean =>
  lease?.endMs === dueMs || (attempts > 0 && error === undefined)

export type MessageState = "waiting" | "delayed" | "running" | "dead"

/**
 * Returns the state of a row of the kind "waiting" or "dead". A message whose lease has ended is "waiting", and a
 * message whose retry is not due yet is "delayed".
 */
export const stateOf = (key: QueueKey, message: Message, nowMs: number): MessageState => {
  if (key[0] === "dead") return "dead"
  if (key[1] <= nowMs) return "waiting"
  return isTaken(key, message) ? "running" : "delayed"
}

/**
 * True if a stored shape matches a queue's shape. An ordinary collection can have the same shape, so also check the
 * first row with `isQueueKey`.
 */
export const isQueueShape = (shape: Record<"index" | "key" | "unique", ReadonlyArray<string>>): boolean =>
  shape.key.join() === "string,number,bigint,number" && shape.index.length + shape.unique.length === 0

export const isQueueKey = ([kind]: ReadonlyArray<unknown>): boolean =>
  typeof kind === "string" && /^(?:(?:waiting|dead|place|timer|kept)$|(?:id|dead|schedule|slot):)/.test(kind)
