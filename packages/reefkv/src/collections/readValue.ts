/** The value of a stored row, for every kind of read. A row that would have another value at each read is refused. */
import { copyOf, decodeValue, pathOf, type Row, unpackKey } from "@reefkv/format/internal"
import { CollectionError } from "../common/errors.ts"
import { isEqual } from "../schemas/compare.ts"
import { andThen, changeIn, type Path, thoroughRuns, usesClockOrChance } from "../schemas/generated.ts"
import { isUnchecked } from "../schemas/parts.ts"
import { upgraded } from "../schemas/upgraded.ts"
import { isOnPath, valueSourcesOf } from "../schemas/valueSources.ts"
import { type Added, withDefaults } from "../schemas/withDefaults.ts"
import type { AnyCollection } from "./Collection.ts"

/** `key` is the stored key of the row, for errors. Returns a promise only if the schema is asynchronous. */
export const readValue = (definition: AnyCollection, row: Row, key: Uint8Array): unknown => {
  const added: Added = []
  const reading = valueToStore(definition, row, key, added)
  if (added.length === 0 && row.version === definition.migrations.length && !(reading instanceof Promise))
    return reading
  return andThen(reading, (value) =>
    andThen(generatedIn(definition, row, key, value, added), (path) => {
      if (path === undefined) return value
      const field = pathOf(path, path.length)
      const problem = `${field || "the value"} is not stored in this row, and its default or migration gives another value at each read. Call db.checkIndexes(collection, { repair: true }) to store one in each such row, or make the field optional`
      throw new CollectionError("invalid-value", problem, { ...detailsOf(definition, key)(), field })
    })
  )
}

/** The same with generated values, for a caller that stores the result or does not hand it to the program. */
export const valueToStore = (
  definition: AnyCollection,
  { encoded, version }: Row,
  key: Uint8Array,
  added?: Added
): unknown => {
  const { migrations, schema } = definition
  const stored = decodeValue(encoded)
  if (version !== migrations.length) return upgraded(definition, stored, version, detailsOf(definition, key), added)
  return isUnchecked(schema) ? stored : withDefaults(schema, stored, added)
}

/** What earlier reads with a definition have shown, so that a constant default is tried only once. */
interface Trials {
  /** The last value that each path has got, in a row that read the same each time. */
  readonly steady: Map<string, unknown>
  /** How many rows of each older version were tried. */
  readonly migrated: Map<number, number>
  hasGenerated: boolean
}

/** The keys of a record are parts of paths, so there can be any number of paths. */
const pathsMax = 1_024
/** Migrations that give steady values for so many rows of a version are trusted. */
const triedRowsMax = 64

const trials = new WeakMap<AnyCollection, Trials>()

/** The path of a generated part of `value`. `value` and `added` are the results of `valueToStore`. */
export const generatedIn = (
  definition: AnyCollection,
  row: Row,
  key: Uint8Array,
  value: unknown,
  added: Added
): Path | undefined | Promise<Path | undefined> => {
  const known: Trials = trials.get(definition) ?? { steady: new Map(), migrated: new Map(), hasGenerated: false }
  trials.set(definition, known)
  const { migrated, steady } = known
  const changed = added.filter(([path, part]) => !isEqual(steady.get(path.join()), part))
  const triedRows = migrated.get(row.version) ?? 0
  const triesMigrations =
    row.version !== definition.migrations.length && (triedRows < triedRowsMax || known.hasGenerated)
  if (changed.length === 0 && !triesMigrations) return undefined
  const unseen = steady.size < pathsMax ? changed.map(([path]) => path).filter((path) => !steady.has(path.join())) : []
  const changing = unseen.find((path) =>
    valueSourcesOf(definition.schema).some(
      (source) => source.make && isOnPath(source, path) && usesClockOrChance(source.make)
    )
  )
  const isFirst = unseen.length > 0 || (triesMigrations && triedRows === 0)
  const runs = isFirst ? thoroughRuns : triesMigrations ? 2 : 1
  return andThen(changing ?? changeIn(value, () => valueToStore(definition, row, key), runs), (found) => {
    if (found !== undefined) {
      known.hasGenerated = true
      return found
    }
    migrated.set(row.version, triedRows + 1)
    for (const [path, part] of changed) if (steady.size < pathsMax) steady.set(path.join(), copyOf(part))
    return undefined
  })
}

const detailsOf =
  ({ keyTypes, name: collection }: AnyCollection, key: Uint8Array) =>
  () => ({
    collection,
    key: unpackKey(key, ["string", "bigint", ...keyTypes]).slice(2)
  })
