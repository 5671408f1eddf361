/** Helpers that format text for human readers. */

/**
 * Formats a count with its noun, as in `1 region` or `2 regions`. The number has no thousands separators, so that a
 * script can parse it.
 */
export const counted = (count: number, one: string, many = `${one}s`): string => `${count} ${count === 1 ? one : many}`

/** Breaks a text at spaces into lines of at most `width` characters. A longer word gets a line of its own. */
export const wrapWords = (text: string, width: number): ReadonlyArray<string> => {
  const lines: Array<string> = []
  for (const word of text.split(" ")) {
    const last = lines.at(-1)
    if (last === undefined || last.length + 1 + word.length > width) lines.push(word)
    else lines[lines.length - 1] = `${last} ${word}`
  }
  return lines
}

/** A size with at most four digits and a binary unit: `99.5GiB`. */
export const shortSizeText = (bytes: number): string => {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"]
  let value = bytes
  let unit = 0
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024
    unit++
  }
  return `${Number.parseFloat(value.toPrecision(4))}${units[unit]}`
}
