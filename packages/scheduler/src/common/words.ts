/** Formats numbers, times and lists for the texts of problems. */

export interface Count {
  readonly total: number
}

export const count = ({ total }: Count, one: string, many: string): string => `${total} ${total === 1 ? one : many}`

export const duration = (ms: number): string => {
  const seconds = Math.max(0, Math.round(ms / 1_000))
  if (seconds < 120) return `${seconds} s`
  const minutes = Math.round(seconds / 60)
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`
}

/** The maximum number of items that a list names. The rest are only counted. */
const listMax = 4

export const listOf = (words: ReadonlyArray<string>): string => {
  const shown = words.slice(0, listMax)
  if (words.length > listMax) return `${shown.join(", ")} and ${words.length - listMax} more`
  return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`
}
