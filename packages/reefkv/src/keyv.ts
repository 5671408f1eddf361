/** `reefkv/keyv`: a database as the store of Keyv 5 and 6. */

import { checkOptions, checkSet, isOfCallback } from "@reefkv/client/internal"
import { errorIn, msMax } from "@reefkv/database/internal"
import { collection, type Database, type PutOptions, unchecked } from "@reefkv/database/internal/api"
import { shown } from "@reefkv/format"
import { deletePrefix } from "./keyValueAdapters/stringKeys.ts"

export interface KeyvStoreOptions {
  /** The collection for the entries. Default `"keyv"`. */
  readonly collection?: string
}

/**
 * The storage adapter that Keyv calls. Keyv puts the namespace in front of each key. The adapter has no `deleteMany`,
 * because Keyv 5 and Keyv 6 expect different results from that method. Both call `delete` instead.
 */
export interface KeyvStore {
  /** Keyv 5 sets this property, and `clear` uses it. */
  namespace?: string | undefined
  // Keyv and its tests keep settings of their own here.
  readonly opts: Record<string, unknown>
  /** Each Keyv instance calls this method once. The adapter emits no events. */
  on(event: string, listener: (...values: Array<never>) => void): KeyvStore
  get<Value>(key: string): Promise<Value | undefined>
  getMany<Value>(keys: Array<string>): Promise<Array<Value | undefined>>
  set(key: string, value: unknown, ttlMs?: number): Promise<boolean>
  has(key: string): Promise<boolean>
  delete(key: string): Promise<boolean>
  clear(): Promise<void>
  iterator(namespace?: string): AsyncGenerator<[string, unknown], void>
}

/**
 * Creates a storage adapter for one Keyv instance: `new Keyv({ store: keyvStore(db) })`. Your program must close the
 * database.
 *
 * `clear` and `iterator` skip the entries of other namespaces. Without a namespace, they skip all keys of the form
 * `a::b`. If several Keyv 5 namespaces share one adapter, `clear` rejects, because it cannot know which namespace is
 * meant.
 */
export const keyvStore = (db: Database, ...rest: [options?: KeyvStoreOptions]): KeyvStore => {
  const [options = {}] = isOfCallback("keyvStore", [db], rest) ? [] : rest
  checkOptions("keyvStore", options, ["collection"])
  checkSet("keyvStore", options, { collection: 'leave it out to use the collection "keyv"' })
  const { collection: name = "keyv" } = options
  const entries = collection(name, { key: [String], value: unchecked<unknown>() })
  const table = db.in(entries)
  const get = async <Value>(key: string) => (await table.get(key)) as Value | undefined
  const namespaces = db.in(collection(`${name} namespaces`, { key: [String], value: unchecked<true>() }))
  let namespace: string | undefined
  let previous: { readonly namespace: string | undefined } | undefined
  let isSet = false
  let keyvs = 0
  let recorded: { readonly namespace: string; readonly writing: Promise<void> } | undefined

  /**
   * Records the current namespace in the database. `clear` needs the list of namespaces, because the keys of both `a`
   * and `a:b` begin with `a:`.
   */
  const record = (): Promise<void> | undefined => {
    if (namespace === undefined) return undefined
    if (namespace === recorded?.namespace) return recorded.writing
    // Write without reading first. After a read, the write would begin later than this call, and a `close` in between
    // would refuse it.
    const writing = namespaces.put([namespace], true).catch((error: unknown) => {
      recorded = undefined
      throw error
    })
    recorded = { namespace, writing }
    return writing
  }
  const keysOf = async (own: string | undefined): Promise<(key: string) => boolean> => {
    const inner = (await namespaces.list({ startsWith: prefixOf(own) }).keys()).map(([one]) => prefixOf(one))
    // Keyv 6 does not pass its namespace to the store, so its namespaces are not recorded. Recognize their keys by `::`
    // instead.
    return (key) => !inner.some((prefix) => key.startsWith(prefix)) && (own !== undefined || key.indexOf("::") < 1)
  }

  const store: KeyvStore = {
    get namespace() {
      return namespace
    },
    set namespace(next) {
      if (isSet && next !== namespace) previous = { namespace }
      isSet = true
      namespace = next
    },
    on: () => {
      keyvs += 1
      return store
    },
    // Keyv 5 iterates only over stores with a dialect that it knows.
    opts: { dialect: "etcd" },
    get,
    getMany: async <Value>(keys: Array<string>) =>
      (await table.getMany(keys.map((key) => [key]))) as Array<Value | undefined>,
    set: async (key: string, value: unknown, ttlMs?: number) => {
      await Promise.all([record(), table.put([key], value, ttlOf(ttlMs))])
      return true
    },
    has: async (key: string) => (await table.get(key)) !== undefined,
    delete: (key: string) => table.delete(key),
    clear: async () => {
      // Refuse if several Keyv instances have set different namespaces. A single instance may change its namespace.
      if (previous !== undefined && keyvs !== 1) {
        const both = `${shown(previous.namespace)} and ${shown(namespace)}`
        throw errorIn(name, `the namespaces ${both} have the same store. Call keyvStore(db) for each Keyv`)
      }
      const own = namespace
      await deletePrefix(db, entries, prefixOf(own), () => keysOf(own))
    },
    iterator: async function* (own) {
      const isOwn = await keysOf(own)
      for await (const [[key], value] of table.list({ startsWith: prefixOf(own) })) if (isOwn(key)) yield [key, value]
    }
  }
  return store
}

/** Keyv 5 writes one colon after the namespace, Keyv 6 two. */
const prefixOf = (namespace: string | undefined): string => (namespace === undefined ? "" : `${namespace}:`)

/**
 * Converts Keyv's TTL. A value above `msMax` means no expiry, because programs pass `Infinity` for an entry that does
 * not expire.
 */
const ttlOf = (ttlMs: number | undefined): PutOptions =>
  ttlMs === undefined || ttlMs <= 0 || ttlMs > msMax ? {} : { ttl: `${Math.ceil(ttlMs)}ms` }
