/** Makes the value of a row for the program, and remembers it for a later `put`; see putValue.ts. */
import { decodeValue, join, type Row, rowsOf } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"
import { isAtRisk, outlineOf, stamp } from "../schemas/origins.ts"
import type { Schema } from "../schemas/parts.ts"
import { isFields } from "../schemas/withDefaults.ts"
import type { ReadAccess } from "./ReadAccess.ts"
import { Lookalikes, type ReadRow, ReadRows, type StoredRead } from "./ReadRows.ts"
import { readValue, valueToStore } from "./readValue.ts"
import type { AnyCollection, Shapes } from "./shapes.ts"

/** `shapes` stands for the database. With `calls`, this object stands for one run of a transaction. */
export type ReadScope = Pick<ReadAccess, "calls" | "shapes">

interface Memory {
  /** By `layoutOf`, so that a definition which is built anew for each call finds the reads of the earlier ones. */
  readonly rows: Map<string, ReadRows>
  readonly lookalikes: WeakMap<Schema, Lookalikes>
}

/** Outside a transaction, earlier reads are mostly those of other requests, and would be alike only by chance. */
const lookalikesMax = { database: 8, transaction: 100_000 }
/** Further layouts share one memory. */
const layoutsMax = 256

const memories = new WeakMap<ReadScope | Shapes, Memory>()
const fieldNames = new WeakMap<Schema, string>()

/** Equal for definitions with the same number of migrations, and the same names of fields. */
const layoutOf = ({ migrations, schema }: AnyCollection): string => {
  let names = fieldNames.get(schema)
  if (names === undefined) {
    names = outlineOf(schema)()
      .flatMap((option) => (option.type === "object" ? [...option.fields.keys()] : []))
      .join()
    fieldNames.set(schema, names)
  }
  return `${migrations.length} ${names}`
}

const slotIn = ({ rows }: Memory, definition: AnyCollection): string => {
  const layout = layoutOf(definition)
  return rows.size < layoutsMax || rows.has(layout) ? layout : ""
}

export const readRowsOf = (owner: ReadScope | Shapes, definition: AnyCollection): ReadRows | undefined => {
  const memory = memories.get(owner)
  return memory?.rows.get(slotIn(memory, definition))
}

export const lookalikesOf = (owner: ReadScope | Shapes, schema: Schema): Lookalikes | undefined =>
  memories.get(owner)?.lookalikes.get(schema)

const entryIn = <K, V>(
  map: { get(key: K): V | undefined; set(key: K, value: V): unknown },
  key: K,
  make: () => V
): V => {
  let value = map.get(key)
  if (value === undefined) {
    value = make()
    map.set(key, value)
  }
  return value
}

/** Works like `readValue`. */
export const handedOut = (scope: ReadScope, definition: AnyCollection, row: Row, key: Uint8Array): unknown => {
  const value = readValue(definition, row, key, scope.shapes)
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
  const stored = storedReadOf(row, key)
  const read = new RememberedRow(definition, stored)
  const fields = isFields(value) ? { ...value } : undefined
  stamp(value, read)
  for (const owner of scope.calls !== undefined ? [scope.shapes, scope] : [scope.shapes]) {
    const memory = entryIn(memories, owner, (): Memory => ({ rows: new Map(), lookalikes: new WeakMap() }))
    entryIn(memory.rows, slotIn(memory, definition), () => new ReadRows()).add(stored)
    const recentMax = owner === scope ? lookalikesMax.transaction : lookalikesMax.database
    if (fields !== undefined) entryIn(memory.lookalikes, schema, () => new Lookalikes(recentMax)).add(read, fields)
  }
  return value
}

export const storedReadOf = ({ encoded, version }: Omit<Row, "expiresMs">, key: Uint8Array): StoredRead => ({
  id: mapKey(key),
  content: mapKey(encoded),
  version
})

export class RememberedRow implements ReadRow {
  readonly schema: Schema
  readonly id: string
  readonly content: string
  readonly version: number
  private readonly definition: AnyCollection

  constructor(definition: AnyCollection, { content, id, version }: StoredRead) {
    this.schema = definition.schema
    this.id = id
    this.content = content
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
