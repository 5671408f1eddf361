/** Sizes and numbers for people. */
const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"]

/** Formats a size with up to three significant digits, such as `1.25 GiB`. */
export const bytesText = (bytes: number): string => {
  let value = bytes
  let unit = 0
  while (value >= 999.5 && unit < units.length - 1) {
    value /= 1024
    unit++
  }
  const digits = Number.parseFloat(value.toPrecision(3))
  return `${digits} ${units[unit]}`
}

export const plural = (count: number, one: string, many = `${one}s`): string =>
  `${count.toLocaleString("en")} ${count === 1 ? one : many}`
