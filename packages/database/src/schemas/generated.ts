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
