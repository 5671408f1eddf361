/** Parses durations such as `"30s"` and `"5m"`. */

import { parseDuration, terminalLine, unitMs } from "@reefkv/wire"
import { KvError } from "../errors/errors.ts"
import { shown } from "../format/shown.ts"

/** A number and its unit: milliseconds, seconds, minutes, hours or days. */
export type Duration = `${number}${"ms" | "s" | "m" | "h" | "d"}`

/** The longest duration: a thousand years. The limit keeps the resulting times within the range of dates. */
export const msMax = 365_000 * unitMs.d

/** Converts a duration to milliseconds. Throws an error that names `option` if the duration is invalid. */
export const millisOf = (option: string, duration: Duration, leastMs = 1): number => {
  const ms = (typeof duration === "string" ? parseDuration(duration) : undefined) ?? Number.NaN
  if (ms >= leastMs && ms <= msMax) return ms
  const range = Number.isNaN(ms) ? "" : ` between ${leastMs}ms and ${msMax / unitMs.d}d,`
  const message = `${option} must be a ${range === "" ? missedSign(duration, leastMs) : ""}duration${range} like "500ms", "30s", "5m", "1.5h" or "7d", got ${shown(duration)}`
  throw new KvError({ reason: "invalid-argument", message: terminalLine(message) })
}

/**
 * Returns "positive " or "non-negative " for the error message if the value has the wrong sign, such as `0` or `"-5m"`.
 * Correcting only the unit would not make such a value valid.
 */
const missedSign = (duration: unknown, leastMs: number): string => {
  const amount = typeof duration === "string" || typeof duration === "number" ? Number.parseFloat(`${duration}`) : 1
  if (leastMs > 0) return amount <= 0 ? "positive " : ""
  return amount < 0 ? "non-negative " : ""
}
