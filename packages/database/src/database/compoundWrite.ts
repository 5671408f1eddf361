/**
 * Lets an adapter run a write of several steps at one position in the write queue, so that it stays ordered with the
 * database's single writes.
 */
import type { ByteStore, Claim } from "@reefkv/client"

/**
 * Runs `write` after the earlier writes of the claimed rows. `write` must use the `transaction` that it receives. A
 * direct write of the claimed rows would deadlock, because it would wait for `write` itself.
 */
export type CompoundWrite<Transact> = <A>(
  collection: string,
  claim: Claim,
  write: (transaction: Transact) => Promise<A>
) => Promise<A>

/**
 * The key under which `db.raw` exposes this function. It is a global symbol, because a bundler can give an adapter its
 * own copy of this module.
 */
export const compoundWrite = Symbol.for("reefkv/compoundWrite/1")

export const compoundWriteOf = <Transact>(db: {
  readonly raw: ByteStore
  readonly transaction: Transact
}): CompoundWrite<Transact> => {
  const raw: ByteStore & { readonly [compoundWrite]?: { readonly run: CompoundWrite<Transact> } } = db.raw
  // A database from an older release lacks the property. The write then runs at once, without ordering.
  return raw[compoundWrite]?.run ?? ((_collection, _claim, write) => write(db.transaction))
}
