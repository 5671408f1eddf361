/**
 * Makes a row of a JSON object: of an exported row, which has the property `$row`, or of a plain value of another
 * program.
 */

import { type KeyPart, shown } from "@reefkv/database"
import { BadInput, checkKeyFields, type Destination, type FileRow, missingKey, placeholder } from "./FileRow.ts"
import { fieldOf, treeIn, typedJson } from "./fieldTypes.ts"
import { fromMongo } from "./mongoJson.ts"
import type { ImportOptions } from "./options.ts"
import { withEditState } from "./rowDigest.ts"
import { bytesOf, LongInteger, timeOf } from "./scalars.ts"
import { fromTagged, isTag } from "./taggedJson.ts"

/** `json` is a result of `parseJson`. */
export const jsonRow = (json: Record<string, unknown>, to: Destination, options: ImportOptions): FileRow =>
  Object.hasOwn(json, "$row") ? withEditState(exportedRow(json, options)) : plainRow(json, to, options)

const exportedRow = (json: Record<string, unknown>, { ignoreUnknown }: ImportOptions): FileRow => {
  const { $row: source, key, value, version, expires, shape, digests, lastId, ...others } = json
  const [unknown] = Object.keys(others)
  if (unknown !== undefined && !ignoreUnknown) {
    throw new BadInput(`an exported row has no property ${shown(unknown)}. Move it into value, or add --ignore-unknown`)
  }
  if (lastId !== undefined && key === undefined && value === undefined && version === undefined) {
    return { ...placeholder, lastId, shape: fromTagged(shape) }
  }
  if (typeof source !== "string" || !Array.isArray(key) || value === undefined || typeof version !== "number") {
    throw new BadInput("an exported row needs a name in $row, an array in key, a value and a number in version")
  }
  if (typeof (expires ?? "") !== "string") throw new BadInput("expires must be a time such as 2024-12-31T23:59:00Z")
  return {
    // The cast is safe because the write checks the types of the key's parts.
    key: key.map(fromTagged) as Array<KeyPart>,
    value: fromTagged(value),
    version,
    expiresMs: typeof expires === "string" ? timeOf(expires).getTime() : Number.POSITIVE_INFINITY,
    source,
    digests,
    lastId,
    shape: fromTagged(shape)
  }
}

const plainRow = (json: Record<string, unknown>, to: Destination, options: ImportOptions): FileRow => {
  const { ignoreUnknown, keyFields, timeZone } = options
  const node = treeIn(to.definition)
  // Other unknown fields stay in the value, where unknownFields.ts finds them.
  const isKept = (name: string) => fieldOf(node, name) !== undefined || !(ignoreUnknown || keyFields?.includes(name))
  const value = Object.fromEntries(Object.entries(json).filter(([name]) => isKept(name)))
  const row = { expiresMs: Number.POSITIVE_INFINITY, version: undefined }
  const style = { hasTags: false, timeZone }
  if (keyFields === undefined) {
    if (to.definition?.keyFields === undefined) throw missingKey()
    return { ...row, key: undefined, value: typedJson(value, node, style) }
  }
  const types = checkKeyFields(to, keyFields)
  const key = keyFields.map((name, i) => {
    if (Object.hasOwn(json, name)) return keyPartOf(json[name], types[i])
    throw new BadInput(`the key's field ${shown(name)} is missing`)
  })
  return { ...row, key, value: typedJson(value, node, style) }
}

/**
 * Converts JSON to a key part of `type`. A value of another type is returned unchanged, and the write rejects it later.
 */
const keyPartOf = (json: unknown, type: string | undefined): KeyPart => {
  if (json instanceof LongInteger) return type === "bigint" ? BigInt(json.digits) : json.toNumber()
  if (isTag(json)) return fromTagged(json) as KeyPart
  if (type === "bytes" && typeof json === "string") return bytesOf(json)
  const isInteger = Number.isSafeInteger(json) || (typeof json === "string" && /^-?\d+$/.test(json))
  return type === "bigint" && isInteger ? BigInt(String(json)) : ((fromMongo(json, [type]) ?? json) as KeyPart)
}
