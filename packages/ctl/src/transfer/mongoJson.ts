/** Decodes the type wrappers that mongoexport writes. Source: MongoDB's manual, "MongoDB Extended JSON (v2)". */
import { isFields } from "@reefkv/database"
import { bigintOf, numberOf } from "./scalars.ts"

const style = { decimal: undefined, mayGroupByPoints: false }
const numbers = ["$numberInt", "$numberLong", "$numberDouble", "$numberDecimal"]

/** Undefined unless `json` wraps a value of one of the wanted types. */
export const fromMongo = (
  json: unknown,
  wanted: ReadonlyArray<string | undefined>
): string | number | bigint | Date | undefined => {
  const [only, other] = isFields(json) ? Object.entries(json) : []
  if (only === undefined || other !== undefined) return undefined
  const [tag, content] = only
  if (tag === "$date" && wanted.includes("date")) {
    const ms = fromMongo(content, ["number"])
    return typeof ms === "number" ? new Date(ms) : undefined
  }
  if (typeof content !== "string") return undefined
  if (numbers.includes(tag) && wanted.includes("number")) return numberOf(content.replace("E", "e"), style)
  if (numbers.includes(tag) && wanted.includes("bigint")) return bigintOf(content, style)
  return (tag === "$oid" || numbers.includes(tag)) && wanted.includes("string") ? content : undefined
}
