import { ByteSize, Option } from "effect"

/**
 * Parses a size such as `96MiB`, `1.5GiB` or `512kB` into bytes, or returns undefined if it is invalid. A whole number
 * without a unit is read in `plainUnit`.
 */
export const parseSize = (written: string, plainUnit: "B" | "MiB"): number | undefined => {
  const size = ByteSize.fromString(/^\d+$/.test(written) ? written + plainUnit : written)
  const bytes = Option.isSome(size) ? Number(size.value) : undefined
  return Number.isSafeInteger(bytes) ? bytes : undefined
}
