/**
 * Finds the parts of a valid schedule that other schedulers interpret differently, or that people often get wrong. The
 * interpretation cannot change, because stored schedules must keep their times. So `repeat` refuses the first kind, and
 * warns about the second. Each text says how the part is interpreted, and what to write instead.
 */
import type { Schedule } from "../../format/messages.ts"
import { shown } from "../../format/shown.ts"

interface Fields {
  /** Undefined in an expression of five fields. */
  readonly second: string | undefined
  readonly minute: string
  readonly hour: string
  readonly day: string
  readonly month: string
  readonly weekday: string
}

/** The number of values of each field. Months have no fixed number of days. */
const cycles = [
  { field: "second", size: 60, whole: "minute" },
  { field: "minute", size: 60, whole: "hour" },
  { field: "hour", size: 24, whole: "day" },
  { field: "day", size: undefined, whole: "month" },
  { field: "month", size: 12, whole: "year" },
  { field: "weekday", size: 7, whole: "week" }
] as const

type Timing = Pick<Schedule, "cron" | "timeZone">

/** The abbreviations that are IANA zones. The meaning of any other abbreviation depends on the runtime. */
const ianaAbbreviation = /^(?:CET|EET|EST|HST|MET|MST|WET)$/i
const abbreviation = /^(?!GMT|UCT)[A-Z]{2}T$/i

const findings = (cron: string, checks: ReadonlyArray<(fields: Fields) => string | undefined>): Array<string> => {
  const fields = fieldsOf(cron)
  return checks.flatMap((check) => (fields && check(fields)) ?? [])
}

/** Returns the parts that have no single meaning. */
export const ambiguitiesOf = ({ cron, timeZone }: Timing): Array<string> => {
  // Node takes "BST" for Bangladesh and "IST" for India.
  const isAmbiguous = abbreviation.test(timeZone) && !ianaAbbreviation.test(timeZone)
  const ofZone = `the time zone ${shown(timeZone)} can mean several places. Write the name of one, such as "Europe/London"`
  return [...findings(cron, [yearLast, weekdayNumbers]), ...(isAmbiguous ? [ofZone] : [])]
}

/** Returns the parts whose standard meaning often surprises. */
export const doubtsOf = ({ cron, timeZone }: Timing, nowMs: number): Array<string> =>
  [...findings(cron, [dayAndWeekday, unevenStep, burst, lateDay]), zone(timeZone, nowMs)].filter(
    (one) => one !== undefined
  )

/** Splits an expression into its fields. Returns undefined for a shortcut such as "@daily". */
const fieldsOf = (cron: string): Fields | undefined => {
  const parts = cron.trim().split(/\s+/)
  const [minute = "", hour = "", day = "", month = "", weekday = ""] = parts.slice(-5)
  if (parts.length < 5) return undefined
  return { second: parts.length > 5 ? parts[0] : undefined, minute, hour, day, month, weekday }
}

const isAny = (field: string): boolean => field === "*" || field === "?"

/**
 * Finds an expression that seems to come from Amazon EventBridge, which has six fields with the year last, and
 * "?" as the day or the weekday. ReefKV reads six fields as beginning with the second, so the "?" lands in the hour or
 * the month.
 */
const yearLast = ({ day, hour, minute, month, second, weekday }: Fields): string | undefined => {
  const hasStrayMark = [second, minute, hour, month].some((field) => field?.includes("?"))
  if (second === undefined)
    return hasStrayMark ? '"?" is only for the day or the weekday. Write "*" or a number' : undefined
  // For example, "0 9 * * 1-5 *" would run every hour from January to May.
  const hasWeekdaysAsMonths = hour === "*" && day === "*" && weekday === "*" && /^[1-7](?:[,-][1-7])*$/.test(month)
  if (!hasStrayMark && !hasWeekdaysAsMonths) return undefined
  return (
    `six fields are read as second ${second}, minute ${minute}, hour ${hour}, day ${day}, month ${month} and weekday ${weekday}. ` +
    "If the last field is a year, as in Amazon EventBridge, leave it out. " +
    'Otherwise write "*" for "?", and names such as JAN for months'
  )
}

/**
 * Finds numeric weekdays together with "?". The "?" shows that the expression comes from Quartz or EventBridge,
 * where 1 is Sunday, or from Spring, where 1 is Monday.
 */
const weekdayNumbers = ({ day, weekday }: Fields): string | undefined =>
  day === "?" && /(?:^|[,+-])\d/.test(weekday)
    ? `in the weekday ${shown(weekday)}, 1 is read as Monday, not as Sunday as in Quartz and EventBridge. Write names such as MON`
    : undefined

const dayAndWeekday = ({ day, weekday }: Fields): string | undefined =>
  isAny(day) || isAny(weekday) || weekday.startsWith("+")
    ? undefined
    : `it runs on the days ${shown(day)} and also on each weekday ${shown(weekday)}. ` +
      `Write ${shown(`+${weekday}`)} if both must match, and two schedules otherwise`

const unevenStep = (fields: Fields): string | undefined => {
  for (const { field, size, whole } of cycles) {
    const [text, digits] = /^[*?]?\d*\/(\d+)$/.exec(fields[field] ?? "") ?? []
    const step = Number(digits)
    if (text === undefined || step === 1 || (size !== undefined && size % step === 0)) continue
    return `the ${field} ${shown(text)} starts again in each ${whole}, so its runs are not always ${step} ${field}s apart. Write a list or a range if you mean that`
  }
  return undefined
}

/** Warns about an expression such as "* 9 * * *", which runs every minute but is often meant to run once at nine. */
const burst = ({ hour, minute, second }: Fields): string | undefined => {
  const isPoint = (field: string) => /^(?:\d+(?:,\d+)*|\*\/(?!1$)\d+)$/.test(field)
  const advice = 'Write "0" there for one run, or "0-59" if you mean that'
  if (second === "*" && isPoint(minute)) return `it runs in each second of the minute ${shown(minute)}. ${advice}`
  if (minute === "*" && isPoint(hour)) return `it runs in each minute of the hour ${shown(hour)}. ${advice}`
  return undefined
}

const lateDay = ({ day, month }: Fields): string | undefined =>
  /^(?:29|30|31)$/.test(day) && isAny(month)
    ? `it skips the months that have no day ${day}. Write "L" for the last day, or "1-12" as the month if you mean that`
    : undefined

const zone = (timeZone: string, nowMs: number): string | undefined => {
  // "EST" has no daylight saving time.
  const isAbbreviation = abbreviation.test(timeZone)
  const hasReversedSign = /^Etc\/GMT[+-][1-9]/i.test(timeZone)
  if (!isAbbreviation && !hasReversedSign) return undefined
  const format = new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" })
  const [january, july] = [0, 6].map((month) => {
    const parts = format.formatToParts(Date.UTC(new Date(nowMs).getUTCFullYear(), month, 15))
    return parts.find(({ type }) => type === "timeZoneName")?.value.replace("GMT", "UTC")
  })
  const offsets = january === july ? `${january} all year` : `${january} in January and ${july} in July`
  return `the time zone ${shown(timeZone)} is read as ${offsets}. Write the name of a place, such as "Europe/London"`
}
