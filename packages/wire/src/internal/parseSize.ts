import { ByteSize, Option } from "effect"

/** Returns the bytes of `96MiB`, `1.5GiB` or `512kB`. A whole number without a unit has `plainUnit`. */
export const parseSize = (written: string, plainUnit: "B" | "MiB"): number | undefined => {
  const size = ByteSize.fromString(/^\d+$/.test(written) ? written + plainUnit : written)
  const bytes = Option.isSome(size) ? Number(size.value) : undefined
  return Number.isSafeInteger(bytes) ? bytes : undefined
}
