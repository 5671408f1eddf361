/**
 * Reads timestamps in the spellings of ISO 8601, RFC 3339 and SQLite. Text without a zone is in UTC, as in SQLite, so no
 * result depends on the time zone of the process.
 */

const day = String.raw`(\d{4}|[+-]\d{6})(?:-(\d\d)(?:-(\d\d)`
const time = String.raw`(?:[T ](\d\d)(?::(\d\d)(?::(\d\d)(?:[.,](\d+))?)?)?`
const zone = String.raw` ?(?:Z|UTC|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)?`
const timestamp = new RegExp(`^${day}${time}${zone})?)?)?$`, "i")

export interface Timestamp {
  /** The time as `toISOString` writes it, which is how a date column holds it. */
  readonly iso: string
  /** The digits beyond the milliseconds, without trailing zeros. */
  readonly finerDigits: string
}

/**
 * Returns undefined if the text is no timestamp. A time in UTC is only padded and not validated, because a bound such as
 * February 31 sorts correctly.
 */
export const timestampOf = (text: string): Timestamp | undefined => {
  const parts = timestamp.exec(text)
  if (parts === null) return undefined
  const [, year, month = "01", date = "01", hour = "00", minute = "00", second = "00", fraction = ""] = parts
  const [sign, zoneHours = 0, zoneMinutes = 0] = parts.slice(8)
  const local = `${year}-${month}-${date}T${hour}:${minute}:${second}.${fraction.slice(0, 3).padEnd(3, "0")}Z`
  const finerDigits = fraction.slice(3).replace(/0+$/, "")
  const offsetMs = (sign === "-" ? -60_000 : 60_000) * (60 * Number(zoneHours) + Number(zoneMinutes))
  if (offsetMs === 0 && hour !== "24") return { iso: local, finerDigits }
  const utc = new Date(Date.parse(local) - offsetMs)
  return Number.isNaN(utc.getTime()) ? undefined : { iso: utc.toISOString(), finerDigits }
}

const dayMs = 86_400_000
const twoDigits = Array.from({ length: 100 }, (_, n) => String(n).padStart(2, "0"))
/** The text of recently used days, in slots that the number of the day chooses. */
const days = new Array<readonly [day: number, text: string] | undefined>(4_096)

/** Returns the same as `toISOString` for a valid time, several times faster. */
export const isoOf = (ms: number): string => {
  const day = Math.floor(ms / dayMs)
  const slot = day & (days.length - 1)
  if (days[slot]?.[0] !== day) days[slot] = [day, new Date(ms).toISOString().slice(0, -"00:00:00.000Z".length)]
  const inDay = ms - day * dayMs
  const seconds = (inDay / 1_000) | 0
  const time = `${twoDigits[(seconds / 3_600) | 0]}:${twoDigits[((seconds / 60) | 0) % 60]}:${twoDigits[seconds % 60]}`
  return `${days[slot]![1]}${time}.${twoDigits[((inDay % 1_000) / 10) | 0]}${inDay % 10}Z`
}
