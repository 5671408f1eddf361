/** Times in words: `"30s"`, `"5m"`. */

import { shown } from "@reefkv/format"
import { terminalLine } from "@reefkv/wire"
import { KvError } from "./errors.ts"

const unitMs = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }

/** A number and its unit: milliseconds, seconds, minutes, hours or days. */
export type Duration = `${number}${keyof typeof unitMs}`

/** A thousand years. Later times have no date. */
export const msMax = 365_000 * unitMs.d

/** Milliseconds. `option` is named in the error. */
export const millisOf = (option: string, duration: Duration, leastMs = 1): number => {
  const [, number, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(typeof duration === "string" ? duration : "") ?? []
  const ms = Number(number) * (unitMs[unit as keyof typeof unitMs] ?? Number.NaN)
  if (ms >= leastMs && ms <= msMax) return ms
  const range = Number.isNaN(ms) ? "" : ` from ${leastMs}ms to ${msMax / unitMs.d}d`
  const message = `${option} must be a time${range} like "500ms", "30s", "5m", "1.5h" or "7d", this is ${shown(duration)}`
  throw new KvError({ reason: "invalid-argument", message: terminalLine(message) })
}
