import { expect, test } from "bun:test"
import { assertAllUsed, recordingReads } from "../src/flagUse.ts"

test("a flag counts as used once it is read, whether or not it was given", () => {
  const used = new Set<string>()
  const values = recordingReads<Record<string, string>>({ keys: "5", against: "../before" }, used)
  expect([values["keys"], values["engine"]]).toEqual(["5", undefined])
  assertAllUsed(["keys"], used, ["split"])
  expect(() => assertAllUsed(["keys", "against", "svg"], used, ["split"])).toThrow(
    "bench split does not use --against, --svg; in this form it takes --engine, --keys"
  )
  expect(() => assertAllUsed(["against"], used, ["split", "growth"])).toThrow(
    "none of the benchmarks split, growth uses --against"
  )
})
