/** Times in words: `"30s"`, `"5m"`. */

import { shown } from "@reefkv/format"
import { terminalLine } from "@reefkv/wire"
import { parseDuration, unitMs } from "@reefkv/wire/internal"
import { KvError } from "./errors.ts"

/** A number and its unit: milliseconds, seconds, minutes, hours or days. */
export type Duration = `${number}${"ms" | "s" | "m" | "h" | "d"}`

/** A thousand years. Later times have no date. */
export const msMax = 365_000 * unitMs.d

/** Milliseconds. `option` is named in the error. */
export const millisOf = (option: string, duration: Duration, leastMs = 1): number => {
  const ms = (typeof duration === "string" ? parseDuration(duration) : undefined) ?? Number.NaN
  if (ms >= leastMs && ms <= msMax) return ms
  const range = Number.isNaN(ms) ? "" : ` between ${leastMs}ms and ${msMax / unitMs.d}d,`
  const message = `${option} must be a ${range === "" ? missedSign(duration, leastMs) : ""}duration${range} like "500ms", "30s", "5m", "1.5h" or "7d", got ${shown(duration)}`
  throw new KvError({ reason: "invalid-argument", message: terminalLine(message) })
}

/** For a value such as `0` or `"-5m"`, which a correct unit alone would not repair. */
const missedSign = (duration: unknown, leastMs: number): string => {
  const amount = typeof duration === "string" || typeof duration === "number" ? Number.parseFloat(`${duration}`) : 1
  if (leastMs > 0) return amount <= 0 ? "positive " : ""
  return amount < 0 ? "non-negative " : ""
}
