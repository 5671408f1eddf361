/** The times of a cron expression in a time zone. The library that computes them is loaded on first use. */

import { messageOf } from "@reefkv/wire"
import { errorIn } from "../../errors/errors.ts"
import type { Schedule } from "../../format/messages.ts"
import { shown } from "../../format/shown.ts"

/** Returns the first occurrence after a time. */
export type NextAfter = (ms: number) => number

const expressionLengthMax = 500
/**
 * If the first unsent occurrence is older than this, no process is assumed to have been running, and only the latest
 * missed occurrence is sent.
 */
const lateMsMax = 60_000
/** Occurrences are whole seconds. */
const resolutionMs = 1_000

let library: Promise<typeof import("./cronLibrary.ts")> | undefined

/**
 * Imports the library once. `simulate` calls this function before its first run, because even a repeated import can
 * need an event-loop tick.
 */
export const loadCronLibrary = () => {
  library ??= import("./cronLibrary.ts")
  return library
}

/**
 * Parses a schedule. Rejects if the expression or the time zone is invalid, with a message that begins with `where`.
 */
export const parseCron = async (
  where: string,
  { cron, timeZone }: Pick<Schedule, "cron" | "timeZone">
): Promise<NextAfter> => {
  // Refuse a colon, because the library would interpret such a string as a single date.
  if (typeof cron !== "string" || cron.length > expressionLengthMax || cron.includes(":")) {
    throw errorIn(where, `cron must be an expression like "30 6 * * 1-5", got ${shown(cron)}`)
  }
  if (!isTimeZone(timeZone)) {
    throw errorIn(where, `timeZone must be an IANA name like "Europe/Berlin", got ${shown(timeZone)}`)
  }
  const { Cron } = await loadCronLibrary()
  let parsed: InstanceType<typeof Cron>
  try {
    // `Cron` starts no timer, because it gets no callback. `sloppyRanges` allows "0/5", as BullMQ and pg-boss do. With
    // "no-wildcard", "30 2,14 * * *" is treated like "30 2 * * *" when summer time begins or ends.
    parsed = new Cron(cron, {
      timezone: timeZone,
      mode: "5-or-6-parts",
      sloppyRanges: true,
      fixedTimeRule: "no-wildcard"
    })
  } catch (error) {
    const cause = messageOf(error)
      .replace(/^CronPattern: /, "")
      .replace(
        /^(?:mode '.*?' requires|invalid configuration format).*/s,
        "it needs five fields, or six with the second first"
      )
    const hint = /^\s*(?:\S+\s+){5}(?:\*|\d{4}\S*)\s*$/.test(cron)
      ? ". Six fields begin with the second, and have no year"
      : ""
    throw errorIn(where, `the cron expression ${shown(cron)} is invalid: ${cause}${hint}`)
  }
  return (ms) => {
    const next = parsed.nextRun(new Date(ms))
    if (next === null) throw errorIn(where, `the cron expression ${shown(cron)} never occurs`)
    return next.getTime()
  }
}

const isTimeZone = (timeZone: unknown): boolean => {
  if (typeof timeZone !== "string") return false
  try {
    new Intl.DateTimeFormat("en", { timeZone })
    return true
  } catch {
    // The constructor throws for an unknown time zone. Runtimes offer no other way to check a name.
    return false
  }
}

/**
 * Returns the occurrences to send at `nowMs`, and the next occurrence after them. `firstMs` is the first occurrence
 * that has not been sent.
 */
export const dueOccurrences = (nextAfter: NextAfter, firstMs: number, nowMs: number) => {
  const due: Array<number> = []
  let nextMs = nowMs - firstMs > lateMsMax ? latestUntil(nextAfter, firstMs, nowMs) : firstMs
  for (; nextMs <= nowMs; nextMs = nextAfter(nextMs)) due.push(nextMs)
  return { due, nextMs }
}

/**
 * Returns true if the clock was set back since `firstMs` became the next occurrence. A small step back is ignored, so
 * that no occurrence runs twice.
 */
export const isSetBack = (nextAfter: NextAfter, firstMs: number, nowMs: number): boolean =>
  firstMs > nowMs + lateMsMax && nextAfter(nowMs + lateMsMax) < firstMs

/**
 * Returns the latest occurrence up to `nowMs`. It uses a binary search, because a year of downtime can have millions of
 * occurrences.
 */
const latestUntil = (nextAfter: NextAfter, firstMs: number, nowMs: number): number => {
  let latestMs = firstMs
  // Invariant: there is no occurrence after `boundMs` and up to `nowMs`.
  let boundMs = nowMs
  while (boundMs - latestMs >= resolutionMs) {
    const middleMs = Math.floor((latestMs + boundMs) / 2)
    const foundMs = nextAfter(middleMs)
    if (foundMs <= nowMs) latestMs = foundMs
    else boundMs = middleMs
  }
  return latestMs
}
