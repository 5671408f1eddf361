/** The one syntax of sizes. Keys differ only in the unit of a plain number. */
import { expect, test } from "bun:test"
import { Option, Schema } from "effect"
import { formatSize, sizeBytes, sizeMib } from "../../src/config/key.ts"

const read = (text) =>
  [sizeBytes, sizeMib].map((key) => Option.getOrUndefined(Schema.decodeUnknownOption(key(0, "").schema)(text)))

test.each([
  ["0", 0],
  ["1001B", 1_001],
  ["512kB", 512_000],
  ["512KiB", 524_288],
  [" 10 MiB ", 10_485_760],
  ["1.5GiB", 1_610_612_736],
  ["2 gigabytes", 2_000_000_000],
  ...["", "MiB", "-1MiB", "1.5", "0.5B", "10mib", "10M", "8PiB"].map((text) => [text, undefined])
])("%j is %p bytes, also after it is written again", (text, bytes) => {
  expect(read(text)).toEqual([bytes, bytes])
  if (bytes !== undefined) expect(read(formatSize(bytes))).toEqual([bytes, bytes])
})

test("a plain number is bytes, or MiB for the keys that PD has", () => {
  expect(read("3")).toEqual([3, 3 * 1024 ** 2])
})
