/**
 * Repeating jobs. A schedule stores its first unsent occurrence. The transaction that sends the occurrence also
 * advances the schedule, so if several processes try, only one commits. timers.ts starts these transactions.
 * Occurrences are dates, so a schedule follows the database's system clock, even when that clock is set back.
 */

import { checkOptions } from "@reefkv/client"
import { terminalLine } from "@reefkv/wire"
import { errorIn } from "../../errors/errors.ts"
import { allSchedules, queueKeys, type Schedule, type Serial, scheduleNameOf } from "../../format/messages.ts"
import { shown } from "../../format/shown.ts"
import { contentOf, isEqual } from "../../schemas/values/compare.ts"
import { type LaneOptions, laneFields } from "../definitions/laneOptions.ts"
import {
  checkName,
  inAgreedForm,
  isDowngradable,
  listedValue,
  messagesOf,
  type Queue,
  storedValue
} from "../definitions/queue.ts"
import type { InOrder } from "../sending/send.ts"
import { clockOffsetOf } from "../stored/clockOffsetOf.ts"
import type { QueueHost } from "../stored/QueueHost.ts"
import { QueueRows } from "../stored/QueueRows.ts"
import { dueOccurrences, isSetBack, loadCronLibrary, type NextAfter, parseCron } from "./cron.ts"

export interface RepeatOptions extends LaneOptions {
  /**
   * A cron expression with minute, hour, day, month and weekday, such as `"30 6 * * 1-5"`. An optional field for
   * seconds can come first. Shortcuts such as `"@daily"` also work.
   */
  readonly cron: string
  /** An IANA time zone, such as `"Europe/Berlin"`. Default `"UTC"`. */
  readonly timeZone?: string
  /**
   * With `"skip"`, an occurrence is left out while the schedule's last message waits, runs or waits for a retry. Default
   * `"allow"`.
   */
  readonly overlap?: "allow" | "skip"
}

/** A schedule of a queue. */
export interface RepeatingJob<Value> {
  readonly name: string
  /** The value that the schedule sends. If a migration fails, this is the value as it was stored. */
  readonly value: Value
  readonly cron: string
  readonly timeZone: string
  /** The first occurrence that has not been sent. It lies in the past while no process sends occurrences. */
  readonly next: Date
}

export interface Schedules<Input, Output> {
  /**
   * Stores or replaces the schedule with this name. Every process can safely call it at every start. The value is sent
   * once for each occurrence, as long as some process consumes the queue or has called `repeat`. After a downtime, only
   * the latest missed occurrence is sent.
   */
  repeat(name: string, value: Input, options: RepeatOptions): Promise<void>
  /** Deletes a schedule. Messages that it has sent stay in the queue. Returns false if no schedule has this name. */
  stopRepeating(name: string): Promise<boolean>
  /** Lists all schedules, sorted by name. */
  repeating(): Promise<Array<RepeatingJob<Output>>>
}

export interface ScheduleHost extends QueueHost {
  readonly nextNumber: () => number
}

/**
 * The most runs that a schedule remembers. A run is an unbroken period whose occurrences were sent, and are not sent
 * again if the clock is set back. Each downtime and each jump of the clock can begin a new run.
 */
const runsMax = 8
/**
 * Only the last three hours of a run are remembered, because a schedule sends nothing while the clock passes through a
 * run again. Unix cron has the same limit.
 */
const runMsMax = 3 * 3_600_000

type Runs = NonNullable<Schedule["runs"]>

/** Adds the run from `firstMs` to `lastMs`, and merges it with an existing run that ends at `beforeMs`. */
const withRun = (runs: Runs, beforeMs: number, firstMs: number, lastMs: number): Runs => {
  const continued = runs.filter(([, endMs]) => endMs === beforeMs)
  const fromMs = Math.max(lastMs - runMsMax, Math.min(firstMs, ...continued.map(([startMs]) => startMs)))
  return [...runs.filter((run) => !continued.includes(run)), [fromMs, lastMs] as const].slice(-runsMax)
}

const isInRun = (runs: Runs, ms: number): boolean => runs.some(([firstMs, lastMs]) => firstMs <= ms && ms <= lastMs)

const whereOf = (queue: string, name: string): string => `${queue}: the schedule ${shown(name)}`

const nextRuns = (nextAfter: NextAfter, nowMs: number): string => {
  const firstMs = nextAfter(nowMs)
  const secondMs = nextAfter(firstMs)
  const times = [firstMs, secondMs, nextAfter(secondMs)].map((ms) => new Date(ms).toISOString().replace(".000", ""))
  return `The next runs are at ${times.join(", ")}`
}

/** Creates the schedule methods of a queue. `onRepeat` is called after a schedule has been stored. */
export const makeSchedules = <Input, Output>(
  host: ScheduleHost,
  queue: Queue<Input, Output>,
  inOrder: InOrder,
  onRepeat: () => void
): Schedules<Input, Output> => ({
  repeat: async (name, value, options) => {
    checkName(queue.name, "the name of a schedule", name)
    const where = whereOf(queue.name, name)
    checkOptions(where, options, ["cron", "group", "overlap", "priority", "timeZone"])
    const { cron, overlap = "allow", timeZone = "UTC" } = options
    if (overlap !== "allow" && overlap !== "skip") {
      throw errorIn(where, `overlap must be "allow" or "skip", got ${shown(overlap)}`)
    }
    const lane = laneFields(where, options)
    const storing = storedValue({ shapes: host.shapes, write: host.transaction }, queue, value)
    // Mark a rejection as handled for now. It is reported below, once the earlier calls have ended.
    storing.catch(() => {})
    await inOrder(name, async () => {
      const given = await storing
      const nextAfter = await parseCron(where, { cron, timeZone })
      const { ambiguitiesOf, doubtsOf } = await loadCronLibrary()
      const ambiguities = ambiguitiesOf({ cron, timeZone })
      if (ambiguities.length > 0) throw errorIn(where, `${shown(cron)} is ambiguous: ${ambiguities.join(". Also, ")}`)
      const nowMs = await host.writeIfChanged(async (tx) => {
        const stored = isDowngradable(queue, given) ? await inAgreedForm(host.shapes, tx, queue, given) : given
        const rows = new QueueRows(tx, messagesOf(queue))
        let before = await rows.schedules.get(...queueKeys.schedule(name))
        const isSameTime = before?.cron === cron && before.timeZone === timeZone
        // Send the occurrences that are due by the old expression first, so that they are not lost.
        if (!isSameTime) before = await sendDue(host, queue.name, rows, name)
        const dateMs = (await rows.nowMs()) - (await clockOffsetOf(host.store))
        const nextMs = isSameTime && before !== undefined ? before.nextMs : nextAfter(dateMs)
        const serial: Serial = before?.serial ?? [await rows.timestamp(), host.nextNumber()]
        const ofOverlap = { ...(overlap === "skip" && { overlap }), ...(before?.last && { last: before.last }) }
        const ofClock = isSameTime && before?.runs && { runs: before.runs }
        const schedule = { ...stored, ...lane, ...ofOverlap, ...ofClock, cron, timeZone, nextMs, serial }
        // Programs call `repeat` at each start, and most of these calls change nothing. `isEqual` alone would miss a
        // new order in a Set or a Map.
        const isSame = isEqual(before, schedule) && contentOf(before?.value) === contentOf(schedule.value)
        if (!isSame) await replace(rows, name, before, schedule)
        return dateMs
      })
      const doubts = doubtsOf({ cron, timeZone }, nowMs)
      if (doubts.length === 0) return
      const message = terminalLine(
        `${where}, ${shown(cron)}: ${doubts.join(". Also, ")}. ${nextRuns(nextAfter, nowMs)}`
      )
      host.onEvent({ type: "schedule-ambiguous", queue: queue.name, name, message })
    })
    onRepeat()
  },
  stopRepeating: async (name) => {
    checkName(queue.name, "the name of a schedule", name)
    return inOrder(name, () =>
      host.write(async (tx) => {
        const rows = new QueueRows(tx, messagesOf(queue))
        const schedule = await rows.schedules.get(...queueKeys.schedule(name))
        if (schedule === undefined) return false
        await rows.schedules.deleteMany([queueKeys.schedule(name), queueKeys.timer(schedule.nextMs, schedule.serial)])
        return true
      })
    )
  },
  repeating: async () => {
    const all = await host.transaction((tx) =>
      new QueueRows(tx, messagesOf(queue)).schedules.list(allSchedules).toArray()
    )
    return Promise.all(
      all.map(async ([key, schedule]) => {
        const { cron, nextMs, timeZone } = schedule
        const value = await listedValue(queue, schedule)
        return { name: scheduleNameOf(key), value, cron, timeZone, next: new Date(nextMs) }
      })
    )
  }
})

/** Sends the occurrences of a schedule that are due, and advances it. Returns the schedule as it is stored afterwards. */
export const sendDue = async (
  { nextNumber, store }: ScheduleHost,
  queue: string,
  rows: QueueRows,
  name: string
): Promise<Schedule | undefined> => {
  const schedule = await rows.schedules.get(...queueKeys.schedule(name))
  const nowMs = await rows.nowMs()
  const clockOffsetMs = await clockOffsetOf(store)
  if (schedule === undefined || (clockOffsetMs === 0 && schedule.nextMs > nowMs)) return schedule
  const dateMs = nowMs - clockOffsetMs
  const nextAfter = await parseCron(whereOf(queue, name), schedule)
  const { runs = [] } = schedule
  if (isSetBack(nextAfter, schedule.nextMs, dateMs)) {
    const rewound = {
      ...schedule,
      nextMs: nextAfter(dateMs),
      runs: withRun(runs, schedule.nextMs, schedule.nextMs, schedule.nextMs)
    }
    await replace(rows, name, schedule, rewound)
    return rewound
  }
  if (schedule.nextMs > dateMs) return schedule
  const { due, nextMs } = dueOccurrences(nextAfter, schedule.nextMs, dateMs)
  const unsent = due.filter((_, index) => !isInRun(runs, due[index + 1] ?? nextMs))
  const { value, version } = schedule
  const message = { value, ...(version === undefined ? {} : { version }), ...laneFields(queue, schedule), attempts: 0 }
  const sent = await rows.timestamp()
  let { last } = schedule
  for (const atMs of await withoutOverlap(rows, schedule, unsent)) {
    last = [sent, nextNumber()]
    // `add` gives each message a locator, which is needed because a later `repeat` can set `overlap` to "skip" while
    // the job runs.
    await rows.add(queueKeys.waiting(nowMs, last), { ...message, occurrence: { name, atMs } })
  }
  const [firstMs = nextMs, secondMs = nextMs] = due
  const advanced = { ...schedule, nextMs, runs: withRun(runs, firstMs, secondMs, nextMs), ...(last && { last }) }
  await replace(rows, name, schedule, advanced)
  return advanced
}

const withoutOverlap = async (rows: QueueRows, { last, overlap }: Schedule, due: ReadonlyArray<number>) => {
  if (overlap !== "skip") return due
  const isOpen = last !== undefined && (await rows.find(last)) !== undefined
  return isOpen ? [] : due.slice(-1)
}

const replace = async (rows: QueueRows, name: string, before: Schedule | undefined, after: Schedule): Promise<void> => {
  await rows.schedules.put(queueKeys.schedule(name), after)
  if (before?.nextMs === after.nextMs) return
  if (before !== undefined) await rows.names.delete(...queueKeys.timer(before.nextMs, before.serial))
  await rows.names.put(queueKeys.timer(after.nextMs, after.serial), name)
}
