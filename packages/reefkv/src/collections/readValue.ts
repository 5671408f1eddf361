/** The value of a stored row, for every kind of read. */
import { unpackKey } from "../format/key.ts"
import type { Row } from "../format/layout.ts"
import { decodeValue } from "../format/values.ts"
import { structureOf } from "../schemas/parts.ts"
import { upgraded } from "../schemas/upgraded.ts"
import type { AnyCollection } from "./shapes.ts"

/** `key` is the stored key of the row, for errors. Returns a promise only if the schema is asynchronous. */
export const readValue = (definition: AnyCollection, { encoded, version }: Row, key: Uint8Array): unknown => {
  const { keyTypes, migrations, name: collection, schema } = definition
  const stored = decodeValue(encoded)
  if (version === migrations.length && structureOf(schema).type === "no-defaults") return stored
  return upgraded(definition, stored, version, () => ({
    collection,
    key: unpackKey(key, ["string", "bigint", ...keyTypes]).slice(2)
  }))
}
