/** Lets an adapter make a write of several steps that keeps its queue position among the single writes of a database. */
import type { ByteStore } from "@reefkv/client/facade"
import type { Claim } from "@reefkv/client/internal"

/** `write` must use the `transaction` that it gets. A single write of the claimed rows would wait for `write` itself. */
export type CompoundWrite<Transact> = <A>(
  collection: string,
  claim: Claim,
  write: (transaction: Transact) => Promise<A>
) => Promise<A>

/** The property of `db.raw`. It is registered, because a bundler can give an adapter its own copy of this module. */
export const compoundWrite = Symbol.for("reefkv/compoundWrite/1")

export const compoundWriteOf = <Transact>(db: {
  readonly raw: ByteStore
  readonly transaction: Transact
}): CompoundWrite<Transact> => {
  const raw: ByteStore & { readonly [compoundWrite]?: { readonly run: CompoundWrite<Transact> } } = db.raw
  // A database of an older package keeps no order.
  return raw[compoundWrite]?.run ?? ((_collection, _claim, write) => write(db.transaction))
}
