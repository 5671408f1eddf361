/** The mutations sum, min and max, with the rules of Deno's own store. Source: denoland/denokv, sqlite/backend.rs. */
import { denokv } from "@reefkv/wire"
import { Refusal } from "./requests.ts"
import { readNumber, writeNumber } from "./v8Numbers.ts"

const { MutationType, ValueEncoding } = denokv

type Value = Pick<denokv.KvValue, "data" | "encoding">

/** Returns the new value of a key. A key without a value gets the operand. */
export const calculate = (stored: Value | undefined, mutation: denokv.Mutation, operand: Value): Value => {
  const { mutationType } = mutation
  if (mutationType === MutationType.M_SUM && operand.encoding === ValueEncoding.VE_V8)
    return sumOfNumbers(stored, mutation, operand)
  const given = unsignedOf(operand, "operand")
  if (stored === undefined) return operand
  const before = unsignedOf(stored, "stored value")
  if (mutationType === MutationType.M_SUM) return unsignedValue(before + given)
  return unsignedValue(before < given === (mutationType === MutationType.M_MIN) ? before : given)
}

const unsignedOf = ({ data, encoding }: Value, role: string): bigint => {
  if (encoding !== ValueEncoding.VE_LE64) throw new Refusal(400, `the ${role} of this mutation must be a Deno.KvU64`)
  return new DataView(data.buffer, data.byteOffset, data.byteLength).getBigUint64(0, true)
}

const unsignedValue = (integer: bigint): Value => {
  const data = new Uint8Array(8)
  // Sums wrap around, as setBigUint64 keeps the low 64 bits.
  new DataView(data.buffer).setBigUint64(0, integer, true)
  return { data, encoding: ValueEncoding.VE_LE64 }
}

const sumOfNumbers = (stored: Value | undefined, mutation: denokv.Mutation, operand: Value): Value => {
  const given = readNumber(operand.data)
  if (given === undefined) throw new Refusal(400, "the operand of a sum must be a number, a bigint or a Deno.KvU64")
  const ofSameType = (data: Uint8Array | undefined, role: string): number | bigint => {
    const value = data && readNumber(data)
    if (value !== undefined && typeof value === typeof given) return value
    throw new Refusal(400, `the ${role} of this sum must be a ${typeof given}, like its operand`)
  }
  const { sumClamp, sumMax, sumMin } = mutation
  const [min, max] = [sumMin, sumMax].map((data) => (data.length === 0 ? undefined : ofSameType(data, "limit")))
  if (stored === undefined) return operand

  const isUnlimited = min === undefined && max === undefined && !sumClamp
  const isUnsigned = typeof given === "bigint" && BigInt.asUintN(64, given) === given
  if (stored.encoding === ValueEncoding.VE_LE64 && isUnsigned && isUnlimited)
    return unsignedValue(unsignedOf(stored, "stored value") + given)

  const before = ofSameType(stored.encoding === ValueEncoding.VE_V8 ? stored.data : undefined, "stored value")
  const sum = typeof given === "bigint" ? BigInt(before) + given : Number(before) + given
  const raised = min !== undefined && sum < min ? min : sum
  const limited = max !== undefined && raised > max ? max : raised
  if (!sumClamp && !(Object.is(raised, sum) && Object.is(limited, sum)))
    throw new Refusal(400, "the sum is outside of its limits")
  return { data: writeNumber(limited), encoding: ValueEncoding.VE_V8 }
}
