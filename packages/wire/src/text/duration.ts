/** The syntax of durations in settings, flags and the options of the API. */

export const unitMs = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }

const part = /(\d+(?:\.\d+)?) ?(ms|s|m|h|d) ?/y

/**
 * Returns the milliseconds of a number with a unit (`250ms`, `1.5s`, `2d`), of several such parts as Go writes them (`1h30m0s`), or
 * of `0`. Any other text gives undefined. The result is not rounded, and each caller checks its own range.
 */
export const parseDuration = (text: string): number | undefined => {
  if (text === "0") return 0
  let ms = 0
  part.lastIndex = 0
  do {
    const match = part.exec(text)
    if (match === null) return undefined
    ms += Number(match[1]) * unitMs[match[2] as keyof typeof unitMs]
  } while (part.lastIndex < text.length)
  return ms
}

/** Formats a timeout for an error message: whole seconds as `5 s`, and any other value as `1500 ms`. */
export const timeoutText = (ms: number): string => (ms > 0 && ms % unitMs.s === 0 ? `${ms / unitMs.s} s` : `${ms} ms`)
