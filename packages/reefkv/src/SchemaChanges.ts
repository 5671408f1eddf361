/** The calls with which an application completes a change of its definitions, or takes it back; docs/guide/deploys.md. */
import { hold } from "@reefkv/client"
import type { KeyPart } from "@reefkv/format"
import type { Collection } from "./collections/Collection.ts"
import { type DowngradeOptions, downgrade, downgradeTargetOf, upgrade } from "./collections/changeVersion.ts"
import type { Indexer } from "./collections/Indexer.ts"
import type { IndexFields } from "./collections/indexEntries.ts"
import type { ShapeWork } from "./collections/ShapeWork.ts"
import type { AnyCollection } from "./collections/shapes.ts"
import { errorIn } from "./common/errors.ts"
import { downgradeQueue, upgradeQueue } from "./queues/messageForm.ts"
import { isQueue, type Queue } from "./queues/queue.ts"

type Key = ReadonlyArray<KeyPart>

/** Each of them works while programs read and write. After an interruption, call it again. */
export interface SchemaChanges {
  /**
   * Adds the indexes of the collection, also dropped ones, and ends when they are filled. Rejects with CollectionError if the rows do
   * not fit one of them. It counts as a write for a migration that is a plain function.
   */
  indexed<K extends Key, I, O, F extends IndexFields>(collection: Collection<K, I, O, F>): Promise<void>
  /**
   * Removes a stored index that the definition does not declare, with its entries. If the definition has the fields in `index`, it only
   * ends their uniqueness. Returns false if there is nothing to remove. Writes of a program that still declares it do not add it again.
   */
  dropIndex<K extends Key, I, O, F extends IndexFields>(
    collection: Collection<K, I, O, F>,
    fields: IndexFields
  ): Promise<boolean>
  /**
   * Ends the writing of the old form for migrations with `down`, and fills the indexes of the new form. From then on a program with fewer
   * migrations is refused by a collection, and cannot consume the new messages of a queue.
   */
  upgrade<K extends Key, I, O, F extends IndexFields>(definition: Collection<K, I, O, F> | Queue<I, O>): Promise<void>
  /**
   * Rewrites the rows or messages through `down`, and lets a program with that many migrations in again. Rejects with CollectionError if
   * the old form cannot hold one of them.
   */
  downgrade<K extends Key, I, O, F extends IndexFields>(
    definition: Collection<K, I, O, F> | Queue<I, O>,
    options: DowngradeOptions
  ): Promise<void>
}

export const makeSchemaChanges = (work: ShapeWork, indexer: Indexer): SchemaChanges => ({
  indexed: async (collection) => hold(indexer.indexed(checked("indexed", collection))),
  dropIndex: async (collection, fields) => hold(indexer.drop(checked("dropIndex", collection), fields)),
  upgrade: async (given) => {
    const definition = checkedOrQueue("upgrade", given)
    await hold(isQueue(definition) ? upgradeQueue(work, definition) : upgrade(work, indexer, definition))
  },
  downgrade: async (given, options) => {
    const definition = checkedOrQueue("downgrade", given)
    const target = downgradeTargetOf(definition.name, definition.migrations, options)
    await hold(isQueue(definition) ? downgradeQueue(work, definition, target) : downgrade(indexer, definition, target))
  }
})

const has = (given: unknown, property: string): boolean =>
  typeof given === "object" && given !== null && property in given

const checked = (call: string, given: unknown): AnyCollection => {
  if (has(given, "keyTypes")) return given as AnyCollection
  throw errorIn(call, "the first argument must be a definition, as collection() returns it")
}

const checkedOrQueue = (call: string, given: unknown): AnyCollection | Queue<unknown, unknown> =>
  has(given, "messages") ? (given as Queue<unknown, unknown>) : checked(call, given)
