import { expect, test } from "bun:test"
import { Unstorable } from "../../src/format/Copier.ts"
import { copyOf, decodeValue, encodeExactly } from "../../src/format/values.ts"

test("the copy of a date is a new object with the time that a read would return", () => {
  for (const ms of [0, 1, -1, 1_000, -1_000, 2 ** 32 * 1_000, Date.UTC(2027, 0, 1) + 7, Number.NaN]) {
    const date = new Date(ms)
    expect(copyOf(date)).not.toBe(date)
    expect(copyOf(date).getTime()).toBe(decodeValue(encodeExactly(date)).getTime())
  }
})

test("a date with a property cannot be copied, because the property would be lost", () => {
  expect(() => copyOf(Object.assign(new Date(1), { zone: "CET" }))).toThrow(Unstorable)
})
