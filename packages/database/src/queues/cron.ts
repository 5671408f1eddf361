/** The times of a cron expression in a time zone. The library that computes them is loaded on first use. */
import { type Schedule, shown } from "@reefkv/format/internal"
import { errorIn } from "../common/errors.ts"

/** Returns the first occurrence after a time. */
export type NextAfter = (ms: number) => number

const expressionLengthMax = 500
/** If the first occurrence that was not sent is older than this, no process was running. */
const lateMsMax = 60_000
/** Occurrences are whole seconds. */
const resolutionMs = 1_000

let library: Promise<typeof import("croner")> | undefined

/** `simulate` calls it before its first run, because even a repeated import can need an event-loop tick. */
export const loadCronLibrary = () => {
  library ??= import("croner")
  return library
}

/** Rejects with the cause if the expression or the zone is wrong. `where` begins the message. */
export const parseCron = async (
  where: string,
  { cron, timeZone }: Pick<Schedule, "cron" | "timeZone">
): Promise<NextAfter> => {
  // The library would take a text with a colon for a single date.
  if (typeof cron !== "string" || cron.length > expressionLengthMax || cron.includes(":")) {
    throw errorIn(where, `cron must be an expression like "30 6 * * 1-5", got ${shown(cron)}`)
  }
  if (!isTimeZone(timeZone)) {
    throw errorIn(where, `timeZone must be an IANA name like "Europe/Berlin", got ${shown(timeZone)}`)
  }
  const { Cron } = await loadCronLibrary()
  let parsed: InstanceType<typeof Cron>
  try {
    // Without a function it starts no timer. `sloppyRanges` allows "0/5", as BullMQ and pg-boss do. With "no-wildcard", "30 2,14 * * *"
    // is treated like "30 2 * * *" when summer time begins or ends.
    parsed = new Cron(cron, {
      timezone: timeZone,
      mode: "5-or-6-parts",
      sloppyRanges: true,
      fixedTimeRule: "no-wildcard"
    })
  } catch (error) {
    const cause = (error instanceof Error ? error.message : String(error))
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
    // The constructor is the only check that runtimes have.
    return false
  }
}

/** The occurrences to send at `nowMs`, if `firstMs` is the first that was not sent, and the one after them. */
export const dueOccurrences = (nextAfter: NextAfter, firstMs: number, nowMs: number) => {
  const due: Array<number> = []
  let nextMs = nowMs - firstMs > lateMsMax ? latestUntil(nextAfter, firstMs, nowMs) : firstMs
  for (; nextMs <= nowMs; nextMs = nextAfter(nextMs)) due.push(nextMs)
  return { due, nextMs }
}

/** True if the clock was set back since `firstMs` became the next occurrence. A small step is waited out, so nothing runs twice. */
export const isSetBack = (nextAfter: NextAfter, firstMs: number, nowMs: number): boolean =>
  firstMs > nowMs + lateMsMax && nextAfter(nowMs + lateMsMax) < firstMs

/** A binary search, because a year without a process can have millions of occurrences. */
const latestUntil = (nextAfter: NextAfter, firstMs: number, nowMs: number): number => {
  let latestMs = firstMs
  // No occurrence is after this time and until now.
  let boundMs = nowMs
  while (boundMs - latestMs >= resolutionMs) {
    const middleMs = Math.floor((latestMs + boundMs) / 2)
    const foundMs = nextAfter(middleMs)
    if (foundMs <= nowMs) latestMs = foundMs
    else boundMs = middleMs
  }
  return latestMs
}
