/** `reefkv/keyv`: a database as the store of Keyv 5 and 6. */

import { checkOptions, checkSet, isOfCallback } from "@reefkv/client"
import type { Database, PutOptions } from "@reefkv/database"
import { errorIn, msMax, shown } from "@reefkv/database"
import { keyvEntries, prefixOf, type Scope } from "./keyValueAdapters/KeyvEntries.ts"

export interface KeyvStoreOptions {
  /** The collection for the entries. Default `"keyv"`. */
  readonly collection?: string
}

/**
 * The storage adapter that Keyv calls. Keyv 5 puts the namespace in front of each key, and gives a `ttl` in
 * milliseconds. Keyv 6 gives the key alone, and the time of expiry.
 */
export interface KeyvStore {
  /** Keyv sets this property. */
  namespace?: string | undefined
  /** Only Keyv 6 reads this property. From then on, the adapter follows the conventions of Keyv 6. */
  readonly capabilities: { readonly expires: true }
  // Keyv and its tests keep settings of their own here.
  readonly opts: Record<string, unknown>
  /** Each Keyv instance calls this method once. The adapter emits no events. */
  on(event: string, listener: (...values: Array<never>) => void): KeyvStore
  get<Value>(key: string): Promise<Value | undefined>
  getMany<Value>(keys: Array<string>): Promise<Array<Value | undefined>>
  set(key: string, value: unknown, ttlOrExpires?: number): Promise<boolean>
  has(key: string): Promise<boolean>
  delete(key: string): Promise<boolean>
  clear(): Promise<void>
  iterator(namespace?: string): AsyncGenerator<[string, unknown], void>
}

/**
 * Creates a storage adapter for one Keyv instance: `new Keyv({ store: keyvStore(db) })`. Your program must close the
 * database.
 *
 * `clear` and `iterator` cover the entries of the instance's namespace. If instances with different namespaces share
 * one adapter, it rejects the calls whose namespace it cannot know.
 */
export const keyvStore = (db: Database, ...rest: [options?: KeyvStoreOptions]): KeyvStore => {
  const [options = {}] = isOfCallback("keyvStore", [db], rest) ? [] : rest
  checkOptions("keyvStore", options, ["collection"])
  checkSet("keyvStore", options, { collection: 'leave it out to use the collection "keyv"' })
  const { collection: name = "keyv" } = options
  const entries = keyvEntries(db, name)
  let namespace: string | undefined
  /** The namespaces of the Keyv instances that have attached to this adapter before the latest one. */
  const earlier = new Set<string | undefined>()
  let hasKeyv = false
  let isSix = false
  /** Keyv 5 attaches by calling `on` and setting `namespace`. Keyv 6 reads `capabilities`, and then calls `on`. */
  let isAttaching = false
  let hasListener = false

  const attach = (): void => {
    if (hasKeyv) {
      earlier.add(namespace)
      namespace = undefined
    }
    hasKeyv = true
    isAttaching = false
  }
  const refuseSharing = (): void => {
    for (const other of earlier) {
      if (other === namespace) continue
      const both = `${shown(other)} and ${shown(namespace)}`
      throw errorIn(name, `the namespaces ${both} have the same store. Call keyvStore(db) for each Keyv`)
    }
  }
  /** Instances of Keyv 5 can share the adapter, because a key begins with its namespace. The longest one counts. */
  const namespaceOf = (key: string): string | undefined => {
    if (isSix || earlier.size === 0) return namespace
    for (let at = key.lastIndexOf(":"); at > 0; at = key.lastIndexOf(":", at - 1)) {
      const one = key.slice(0, at)
      if (one === namespace || earlier.has(one)) return one
    }
    return earlier.has(undefined) ? undefined : namespace
  }
  const scopeOf = (own: string | undefined): Scope => {
    if (isSix) refuseSharing()
    return { namespace: own ?? "", separator: own && !isSix ? ":" : "::" }
  }
  /** The part of a row's key that Keyv leaves to the adapter. */
  const hiddenOf = (scope: Scope): string => (isSix ? prefixOf(scope) : "")
  const placed = (key: string): [Scope, string] => {
    const scope = scopeOf(namespaceOf(key))
    return [scope, hiddenOf(scope) + key]
  }
  /** Returns undefined if the entry has expired already. */
  const optionsOf = (ttlOrExpires: number | undefined): PutOptions | undefined => {
    // For Keyv 5, a TTL of 0 means no expiry. So does a TTL above `msMax`, because programs pass `Infinity`.
    const ttlMs = isSix ? (ttlOrExpires ?? Infinity) - Date.now() : ttlOrExpires || Infinity
    if (ttlMs <= 0) return undefined
    return ttlMs > msMax ? {} : { ttl: `${Math.ceil(ttlMs)}ms` }
  }

  /** Keyv 6 requires these methods. Keyv 5 must not find them, because it expects other arguments and results. */
  const batchMethods: BatchMethods = {
    setMany: async (given) => {
      const changes = given.map(({ expires, key, value }) => ({
        key: placed(key)[1],
        value,
        options: optionsOf(expires)
      }))
      await entries.changeMany(scopeOf(namespace), changes)
      return given.map(() => true)
    },
    hasMany: async (keys) => (await store.getMany(keys)).map((value) => value !== undefined),
    deleteMany: async (keys) =>
      entries.deleteMany(
        scopeOf(namespace),
        keys.map((key) => placed(key)[1])
      )
  }

  const store: KeyvStore = {
    get namespace() {
      return namespace
    },
    set namespace(next) {
      // A Keyv 5 with `emitErrors: false` may not call `on`, so each assignment may come from another instance.
      if (!isSix && (isAttaching || !hasListener)) attach()
      namespace = next
    },
    get capabilities() {
      isSix = isAttaching = true
      Object.assign(store, batchMethods)
      return { expires: true } as const
    },
    on: () => {
      // A program may add a listener of its own, so this call alone does not prove that a Keyv attaches.
      hasListener = true
      if (!isSix) isAttaching = true
      else if (isAttaching) attach()
      return store
    },
    // Keyv 5 iterates only over stores with a dialect that it knows.
    opts: { dialect: "etcd" },
    get: async <Value>(key: string) => (await entries.get(...placed(key))) as Value | undefined,
    getMany: async <Value>(keys: Array<string>) =>
      (await entries.getMany(keys.map(placed))) as Array<Value | undefined>,
    set: async (key, value, ttlOrExpires) => {
      const options = optionsOf(ttlOrExpires)
      if (options === undefined) await entries.delete(...placed(key))
      else await entries.put(...placed(key), value, options)
      return true
    },
    has: async (key) => (await store.get(key)) !== undefined,
    delete: async (key) => entries.delete(...placed(key)),
    clear: async () => {
      refuseSharing()
      await entries.clear(scopeOf(namespace))
    },
    iterator: async function* (own = namespace) {
      const scope = scopeOf(own)
      for await (const [[key], value] of entries.list(scope)) yield [key.slice(hiddenOf(scope).length), value]
    }
  }
  // Copying or logging the adapter must not read this getter.
  return Object.defineProperty(store, "capabilities", { enumerable: false })
}

interface BatchMethods {
  setMany(entries: Array<{ key: string; value: unknown; expires?: number }>): Promise<Array<boolean>>
  hasMany(keys: Array<string>): Promise<Array<boolean>>
  deleteMany(keys: Array<string>): Promise<Array<boolean>>
}
