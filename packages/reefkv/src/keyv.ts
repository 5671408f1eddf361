/** `reefkv/keyv`: a database as the store of Keyv 5 and 6. */
import { collection, unchecked } from "./collections/Collection.ts"
import type { PutOptions } from "./collections/Table.ts"
import { msMax } from "./common/duration.ts"
import type { Database } from "./Database.ts"
import { deletePrefix, rowsWithPrefix } from "./stringKeys.ts"

export interface KeyvStoreOptions {
  /** The collection for the entries. Default `"keyv"`. */
  readonly collection?: string
}

/**
 * What Keyv calls. Keys arrive with their namespace in front. There is no `deleteMany`: Keyv 5 expects one boolean from it and Keyv 6
 * one for each key, and without it both call `delete`.
 */
export interface KeyvStore {
  /** Keyv 5 sets it, for `clear`. */
  namespace?: string | undefined
  // Keyv and its tests keep settings of their own here.
  readonly opts: Record<string, unknown>
  get<Value>(key: string): Promise<Value | undefined>
  getMany<Value>(keys: Array<string>): Promise<Array<Value | undefined>>
  set(key: string, value: unknown, ttlMs?: number): Promise<boolean>
  has(key: string): Promise<boolean>
  delete(key: string): Promise<boolean>
  clear(): Promise<void>
  iterator(namespace?: string): AsyncGenerator<[string, unknown], void>
}

/** `new Keyv({ store: keyvStore(db) })`, one for each Keyv. Closing the database is up to the program. */
export const keyvStore = (db: Database, { collection: name = "keyv" }: KeyvStoreOptions = {}): KeyvStore => {
  const entries = collection(name, { key: [String], value: unchecked<unknown>() })
  const table = db.in(entries)
  const get = async <Value>(key: string) => (await table.get(key)) as Value | undefined
  const store: KeyvStore = {
    // Keyv 5 iterates only over stores with a dialect that it knows.
    opts: { dialect: "etcd" },
    get,
    getMany: async <Value>(keys: Array<string>) =>
      (await table.getMany(keys.map((key) => [key]))) as Array<Value | undefined>,
    set: async (key: string, value: unknown, ttlMs?: number) => {
      await table.put([key], value, ttlOf(ttlMs))
      return true
    },
    has: async (key: string) => (await table.get(key)) !== undefined,
    delete: (key: string) => table.delete(key),
    clear: () => deletePrefix(db, entries, prefixOf(store.namespace)),
    iterator: async function* (namespace) {
      for await (const [[key], value] of rowsWithPrefix(table, prefixOf(namespace))) yield [key, value]
    }
  }
  return store
}

/** Keyv 5 writes one colon after the namespace, Keyv 6 two. */
const prefixOf = (namespace: string | undefined): string => (namespace === undefined ? "" : `${namespace}:`)

/** Programs write `Infinity` for an entry that does not expire. */
const ttlOf = (ttlMs: number | undefined): PutOptions =>
  ttlMs === undefined || ttlMs <= 0 || ttlMs > msMax ? {} : { ttl: `${Math.ceil(ttlMs)}ms` }
