/** Tells a default that generates its value from a constant one. zod hides whether it is a function, so only its results can tell. */

const dayMs = 86_400_000
/** From today's date in any time zone to a deadline in two years. */
const nearMs = { before: 2 * dayMs, after: 732 * dayMs }

/** Calls in a row see the same time, so a time near the present counts as generated: a date, its ISO text, or a Unix time. */
export const hasNearTime = (value: unknown): boolean => {
  const { now } = Date
  const isNear = (ms: number) => now() - nearMs.before <= ms && ms <= now() + nearMs.after
  if (value instanceof Date) return isNear(value.getTime())
  if (typeof value === "string") return /^\d{4}-\d\d-\d\d/.test(value) && isNear(Date.parse(value))
  if (typeof value === "number" || typeof value === "bigint")
    return isNear(Number(value)) || isNear(Number(value) * 1000)
  return typeof value === "object" && value !== null && Object.values(value).some(hasNearTime)
}

/**
 * Starts to watch the clock that a schema sees. The result ends that, and tells whether a value is a time from in between: a date,
 * its ISO text, or Unix milliseconds or seconds.
 */
export const watchClock = (): (() => (value: unknown) => boolean) => {
  const { now } = Date
  const from = now()
  return () => {
    const to = now()
    const isWithin = (ms: number) => from <= ms && ms <= to
    return (value) => {
      if (value instanceof Date) return isWithin(value.getTime())
      if (typeof value === "string") return value[10] === "T" && isWithin(Date.parse(value))
      return typeof value === "number" && (isWithin(value) || (Math.floor(from / 1000) <= value && value <= to / 1000))
    }
  }
}
