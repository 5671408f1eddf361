/** Describes how SQLite's functions use their arguments, and what they return. */
import { arithmeticOf, type Operand, oneOf, type Span, type Uses, type Value } from "./operands.ts"
import type { Tokens } from "./tokens.ts"

const wordsOf = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/))

const ofText = wordsOf(`concat concat_ws format group_concat instr length lower ltrim octet_length printf replace rtrim
  string_agg substr substring trim upper`)
const ofNumbers = wordsOf("abs avg ceil ceiling floor round sum total")
const withScalarResult = wordsOf("count julianday strftime time timediff unixepoch")
const returningFirst = wordsOf("first_value last_value likely nth_value unlikely")

/** `result` is the span of the whole call. */
export const valueOfCall = (
  name: string,
  args: ReadonlyArray<Operand>,
  tokens: Tokens,
  result: Span,
  uses: Uses
): Value => {
  if (ofText.has(name)) {
    uses.asText.push(...args)
    // The type stays unknown for JSON text, which a function such as `lower` can return as JSON text.
    return args.every(({ type }) => type !== undefined && type !== "json" && type !== "any") ? { type: "scalar" } : {}
  }
  if (ofNumbers.has(name)) {
    uses.asNumber.push(...args)
    return name === "sum" || name === "abs" ? arithmeticOf(args) : { type: "scalar" }
  }
  if (withScalarResult.has(name)) return { type: "scalar" }
  if (returningFirst.has(name)) return oneOf(args.slice(0, 1))
  switch (name) {
    case "date":
      return { type: "day" }
    case "datetime":
      return { type: tokens.some(({ text }) => /^subsec(?:ond)?$/.test(text)) ? "subseconds" : "seconds" }
    case "json":
    case "json_quote":
      return { type: "json" }
    case "coalesce":
    case "ifnull":
      return oneOf(args)
    case "if":
    case "iif":
      return oneOf(args.filter((_, at) => at % 2 === 1 || at === args.length - 1))
    case "lag":
    case "lead":
      return oneOf(args.filter((_, at) => at !== 1))
    case "nullif":
      uses.comparisons.push({ operands: args, isRange: false, result })
      return oneOf(args.slice(0, 1))
    case "max":
    case "min":
      if (args.length === 1) uses.sorted.push({ value: args[0]!, operand: args[0], result })
      else uses.comparisons.push({ operands: args, isRange: true, result })
      return oneOf(args)
    case "json_group_object":
      uses.asText.push(...args.slice(0, 1))
      return {}
    default:
      return {}
  }
}

/** Follows SQLite's rules for the affinity of a type name. */
export const valueOfCast = (operand: Operand, typeName: string, uses: Uses): Value => {
  const isText = !typeName.includes("int") && /char|clob|text|blob/.test(typeName)
  if (!isText) {
    uses.asNumber.push(operand)
    return { type: "scalar" }
  }
  uses.asText.push(operand)
  return operand.type === "date" && !typeName.includes("blob") ? oneOf([operand]) : {}
}
