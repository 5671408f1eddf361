/**
 * What `reefkv/sql` and `reefkv/testing` need of a database. These are properties of `db.raw` and not of `db`, so that
 * they are also found through a proxy of the database.
 */
import type { ByteStore, Kv, Store } from "@reefkv/client"
import type { Background } from "../background/Background.ts"
import type { Shapes } from "../collections/shapes/shapes.ts"
import type { OnEvent } from "../events/events.ts"
import type { QueryContext } from "../live/QueryContext.ts"

export interface Host {
  readonly store: Store & Partial<Pick<Kv, "txnClient">>
  readonly shapes: Shapes
  readonly background: Background
  readonly queries: QueryContext
  readonly onEvent: OnEvent
  readonly timeoutMs: number
}

export interface Embedded {
  /** The absolute path of the data directory, or undefined for a database in memory. */
  readonly directory?: string | undefined
  /**
   * Moves the database's clock forward. Returns false if it cannot, because another process or thread owns the
   * directory.
   */
  readonly advanceClock: (ms: number) => boolean
}

/** This symbol is not global, because a host can only be used by the copy of this package that has made it. */
const host = Symbol("host")
/**
 * This symbol is global, because a bundler can give `reefkv/testing` its own copy of this module. Increase the number
 * whenever `Embedded` changes.
 */
const embedded = Symbol.for("reefkv/embedded/2")

interface Internals {
  readonly [host]?: Host
  readonly [embedded]?: Embedded | undefined
}
type Holder = { readonly raw?: ByteStore & Internals } | undefined

/** Adds the properties to `db.raw`. They are not enumerable, so that printing the database leaves them out. */
export const addInternals = (raw: ByteStore, ownHost: Host, ownEmbedded: Embedded | undefined): void =>
  void Object.defineProperties(raw, { [host]: { value: ownHost }, [embedded]: { value: ownEmbedded } })

export const hostOf = (db: Holder): Host | undefined => db?.raw?.[host]

/** Returns undefined for a database on a cluster. */
export const embeddedOf = (db: Holder): Embedded | undefined => db?.raw?.[embedded]
