/** The value of a stored row, for every kind of read. */
import { decodeValue, type Row, unpackKey } from "@reefkv/format"
import { isUnchecked } from "../schemas/parts.ts"
import { upgraded } from "../schemas/upgraded.ts"
import { withDefaults } from "../schemas/withDefaults.ts"
import type { AnyCollection } from "./shapes.ts"

/** `key` is the stored key of the row, for errors. Returns a promise only if the schema is asynchronous. */
export const readValue = (definition: AnyCollection, { encoded, version }: Row, key: Uint8Array): unknown => {
  const { migrations, schema } = definition
  const stored = decodeValue(encoded)
  if (version !== migrations.length) return upgraded(definition, stored, version, detailsOf(definition, key))
  return isUnchecked(schema) ? stored : withDefaults(schema, stored)
}

const detailsOf =
  ({ keyTypes, name: collection }: AnyCollection, key: Uint8Array) =>
  () => ({
    collection,
    key: unpackKey(key, ["string", "bigint", ...keyTypes]).slice(2)
  })
