/** Sums of numbers and bigints. The bytes are what `v8.serialize` of Node gives. */
import { expect, test } from "bun:test"
import { denokv } from "@reefkv/wire"
import { calculate } from "../../../packages/reefkv/src/kvConnect/arithmetic.ts"
import { readNumber, writeNumber } from "../../../packages/reefkv/src/kvConnect/v8Numbers.ts"

const { MutationType, ValueEncoding } = denokv
const ofV8 = (hex) => Uint8Array.fromHex(`ff0f${hex}`)

test.each([
  [2, "4904"],
  [-300, "49d704"],
  [2 ** 32 - 1, "55ffffffff0f"]
])("the integer %d is read", (value, hex) => expect(readNumber(ofV8(hex))).toBe(value))

test.each([
  [1.5, "4e000000000000f83f"],
  [0n, "5a00"],
  [5n, "5a100500000000000000"],
  [-(2n ** 64n), "5a2100000000000000000100000000000000"],
  [2n ** 448n, `5a8001${"00".repeat(56)}0100000000000000`]
])("%p is read and written", (value, hex) => {
  expect(readNumber(ofV8(hex))).toBe(value)
  expect(writeNumber(value).toHex()).toBe(`ff0f${hex}`)
})

test.each(["", "49", "4980", "490400", "4e00", "5a1005", "220161", "54"])("ff0f%s is no number", (hex) =>
  expect(readNumber(ofV8(hex))).toBeUndefined()
)

const unsigned = (value) => ({ data: new Uint8Array(BigUint64Array.of(value).buffer), encoding: ValueEncoding.VE_LE64 })
const valueOf = (value) => (typeof value === "object" ? value : { data: writeNumber(value), encoding: 1 })
const sum = (stored, operand, { clamp = false, max, min, type = MutationType.M_SUM } = {}) => {
  const [sumMin, sumMax] = [min, max].map((limit) => (limit === undefined ? new Uint8Array() : writeNumber(limit)))
  const mutation = denokv.Mutation.create({ mutationType: type, sumMin, sumMax, sumClamp: clamp })
  const result = calculate(stored === undefined ? undefined : valueOf(stored), mutation, valueOf(operand))
  return result.encoding === ValueEncoding.VE_V8 ? readNumber(result.data) : result
}

test("a sum has the type of the stored value", () => {
  expect([sum(undefined, 2), sum(1.5, 2), sum(2n ** 64n, -1n), sum(Number.NaN, 1)]).toEqual([
    2,
    3.5,
    2n ** 64n - 1n,
    Number.NaN
  ])
  expect(sum(unsigned(2n ** 64n - 1n), 2n)).toEqual(unsigned(1n))
})

test("limits refuse or clamp a sum", () => {
  expect([sum(1, 9, { min: 0, max: 10 }), sum(1, 20, { max: 10, clamp: true })]).toEqual([10, 10])
  expect(sum(1n, -5n, { min: 0n, clamp: true })).toBe(0n)
  expect(() => sum(1, 10, { max: 10 })).toThrow("outside of its limits")
  expect(() => sum(1n, -2n, { min: 0n })).toThrow("outside of its limits")
})

test.each([
  [() => sum(1n, 1), "the stored value of this sum must be a number"],
  [() => sum(unsigned(1n), -1n), "the stored value of this sum must be a bigint"],
  [() => sum(unsigned(1n), 1n, { max: 5n }), "the stored value of this sum must be a bigint"],
  [() => sum(1, unsigned(1n)), "the stored value of this mutation must be a Deno.KvU64"],
  [() => sum(1, 1, { max: 5n }), "the limit of this sum must be a number"],
  [() => sum(undefined, { data: ofV8("220161"), encoding: 1 }), "must be a number, a bigint or a Deno.KvU64"],
  [() => sum(undefined, 1, { type: MutationType.M_MAX }), "the operand of this mutation must be a Deno.KvU64"]
])("types that do not fit are refused: %#", (call, message) => expect(call).toThrow(message))
