/** Text for a terminal: colours, and columns that also fit for letters of double width. */
import { terminalLine } from "@reefkv/wire"

const escape = "\u001b["
const codes = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33, blue: 34, magenta: 35, cyan: 36 } as const
export type Style = keyof typeof codes

export const styled = (style: Style, text: string): string => `${escape}${codes[style]}m${text}${escape}0m`

/** One for each store, in this order and again from the start. Red is for trouble. */
const storeStyles: ReadonlyArray<Style> = ["cyan", "magenta", "yellow", "blue", "green"]
export const storeStyle = (position: number): Style => storeStyles[position % storeStyles.length]!

/** Escapes text without colours, and cuts it to `width` columns. */
export const cut = (given: string, width: number): string => {
  const text = terminalLine(given)
  if (Bun.stringWidth(text) <= width) return text
  let kept = ""
  for (const letter of text) {
    if (Bun.stringWidth(kept + letter) > width - 1) break
    kept += letter
  }
  return `${kept}…`
}

/** `cut`, filled with spaces; a negative width fills on the left. */
export const cell = (text: string, width: number): string => {
  const shown = cut(text, Math.abs(width))
  const space = " ".repeat(Math.max(0, Math.abs(width) - Bun.stringWidth(shown)))
  return width < 0 ? space + shown : shown + space
}

export const size = (bytes: number): string => {
  const units = ["B", "kB", "MB", "GB", "TB"]
  let value = bytes
  let unit = 0
  while (value >= 1_000 && unit < units.length - 1) {
    value /= 1_000
    unit++
  }
  return `${value >= 100 || unit === 0 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`
}
