/** Numbers and times as people read them. */
const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"]

export const bytes = (value: number): string => {
  let unit = 0
  while (value >= 1000 && unit < units.length - 1) {
    value /= 1024
    unit++
  }
  return `${unit > 0 && value < 10 ? value.toFixed(1) : Math.round(value)} ${units[unit]}`
}

export const whole = (value: number): string => Math.round(value).toLocaleString("en")

/** Long numbers in few characters: 12,400 is 12k. */
export const short = (value: number): string =>
  value < 10_000 ? whole(value) : value < 1e6 ? `${Math.round(value / 1000)}k` : `${(value / 1e6).toFixed(1)}M`

const rateNumber = (value: number): string => (value > 0 && value < 1 ? "<1" : short(value))

export const rate = (value: number): string => `${rateNumber(value)}/s`

/** A rate with the name of what is counted, such as `12 reads/s`. `noun` is the singular. */
export const rateOf = (value: number, noun: string): string =>
  `${rateNumber(value)} ${noun}${value > 0 && Math.round(value) <= 1 ? "" : "s"}/s`

/**
 * Rates arrive with the regions' heartbeats, seconds after the commits that the page lists. A zero would contradict
 * that list, so it is left out.
 */
export const traffic = (reads: number, writes: number): string => {
  const parts = Object.entries({ read: reads, write: writes }).flatMap(([name, value]) =>
    value > 0 ? rateOf(value, name) : []
  )
  return parts.length === 0 ? "" : `${parts.join(", ")}.`
}

export const counted = (count: number, noun: string): string => `${whole(count)} ${noun}${count === 1 ? "" : "s"}`

export const duration = (ms: number): string => {
  if (ms < 1000) return `${ms < 10 ? Math.round(ms * 10) / 10 : Math.round(ms)} ms`
  const seconds = Math.round(ms / 1000)
  if (seconds < 120) return `${seconds} s`
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`
}

const dayMs = 86_400_000

/** From a second to years. */
export const age = (ms: number): string =>
  ms < 2 * dayMs ? duration(Math.max(1_000, ms)) : `${whole(ms / dayMs)} days`

export const clock = (ms: number): string => new Date(ms).toLocaleTimeString("en-GB")

/** Texts of events begin with a noun in lower case. */
export const sentence = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1)
