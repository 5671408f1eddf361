/** Makes the value of a row for the program, and remembers it for a later `put`; see putValue.ts. */
import { decodeValue, join, type Row, rowsOf } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"
import { isAtRisk, stamp } from "../schemas/origins.ts"
import type { Schema } from "../schemas/parts.ts"
import { isFields } from "../schemas/withDefaults.ts"
import type { ReadAccess } from "./ReadAccess.ts"
import { Lookalikes, type ReadRow, ReadRows } from "./ReadRows.ts"
import { readValue, valueToStore } from "./readValue.ts"
import type { AnyCollection, Shapes } from "./shapes.ts"

/** `shapes` stands for the database. With `calls`, this object stands for one run of a transaction. */
export type ReadScope = Pick<ReadAccess, "calls" | "shapes">

interface Memory {
  readonly rows: ReadRows
  readonly lookalikes: Lookalikes
}

/** Outside a transaction, earlier reads are mostly those of other requests, and would be alike only by chance. */
const lookalikesMax = { database: 8, transaction: 100_000 }

const memories = new WeakMap<ReadScope | Shapes, WeakMap<Schema, Memory>>()

export const memoryOf = (owner: ReadScope | Shapes, schema: Schema): Memory | undefined =>
  memories.get(owner)?.get(schema)

const newMemory = (owner: ReadScope | Shapes, schema: Schema, rowsMax: number): Memory => {
  const memory = { rows: new ReadRows(), lookalikes: new Lookalikes(rowsMax) }
  memories.set(owner, (memories.get(owner) ?? new WeakMap<Schema, Memory>()).set(schema, memory))
  return memory
}

/** Works like `readValue`. */
export const handedOut = (scope: ReadScope, definition: AnyCollection, row: Row, key: Uint8Array): unknown => {
  const value = readValue(definition, row, key)
  return value instanceof Promise
    ? value.then((ready) => remembered(scope, definition, row, key, ready))
    : remembered(scope, definition, row, key, value)
}

/** What an update returns counts as read. It is decoded anew, because `value` can hold objects that the program uses as input. */
export const updatedValue = (
  scope: ReadScope,
  definition: AnyCollection,
  row: Omit<Row, "expiresMs">,
  packed: Uint8Array,
  value: unknown
): unknown =>
  isAtRisk(definition.schema, value)
    ? remembered(scope, definition, row, join(rowsOf(definition.name), packed), decodeValue(row.encoded))
    : value

const remembered = <A>(
  scope: ReadScope,
  definition: AnyCollection,
  row: Omit<Row, "expiresMs">,
  key: Uint8Array,
  value: A
): A => {
  const { schema } = definition
  if (!isAtRisk(schema, value)) return value
  const read = new RememberedRow(definition, row, key)
  const fields = isFields(value) ? { ...value } : undefined
  stamp(value, read)
  for (const owner of scope.calls !== undefined ? [scope.shapes, scope] : [scope.shapes]) {
    const { lookalikes, rows } =
      memoryOf(owner, schema) ??
      newMemory(owner, schema, owner === scope ? lookalikesMax.transaction : lookalikesMax.database)
    rows.add(read)
    if (fields !== undefined) lookalikes.add(read, fields)
  }
  return value
}

export class RememberedRow implements ReadRow {
  readonly schema: Schema
  readonly id: string
  readonly content: string
  private readonly definition: AnyCollection
  private readonly version: number

  constructor(definition: AnyCollection, { encoded, version }: Omit<Row, "expiresMs">, key: Uint8Array) {
    this.schema = definition.schema
    this.id = mapKey(key)
    this.content = mapKey(encoded)
    this.definition = definition
    this.version = version
  }

  value(): unknown {
    const row = {
      encoded: Buffer.from(this.content, "latin1"),
      version: this.version,
      expiresMs: Number.POSITIVE_INFINITY
    }
    return valueToStore(this.definition, row, Buffer.from(this.id, "latin1"))
  }
}
