/**
 * Implements the option `groupCommit`. The update that is first in a row's write queue, the leader, also runs the
 * updates that wait directly behind it, the followers, in its own transaction. The followers keep their positions in
 * the queue. If the leader fails without having written anything, each follower therefore runs by itself, with its own
 * timeout.
 */
import type { StoreTransaction } from "@reefkv/client"
import { isInsideTransaction, type QueuePosition, type Start, type WritePermit, type WriteQueue } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import { KvError } from "../../errors/errors.ts"
import { explainIndexError } from "../rows/explainIndexError.ts"
import { NotFilled } from "../rows/UnfilledUnique.ts"
import type { RowStore } from "../rows/writeRow.ts"
import type { AnyCollection } from "../shapes/shapes.ts"
import type { Body } from "./RowWriter.ts"

export const followersMax = 255
/**
 * After this time the leader commits without the remaining followers. The wait must be bounded, because a follower's
 * asynchronous schema may itself be waiting for the leader.
 */
export const followersMsMax = 100

const updates = new WeakMap<Uint8Array, { readonly definition: AnyCollection; readonly body: Body<unknown> }>()

/** Returns the function that starts an update as the leader of a group. `transact` runs a body in a new transaction. */
export const withGroupCommit = <A>(
  writes: WriteQueue,
  definition: AnyCollection,
  packed: Uint8Array,
  body: Body<A>,
  transact: (permit: WritePermit, body: Body<A>) => Promise<A>
): Start<A> => {
  // A call from inside another transaction joins no group. It may wait for a lock of that transaction, and other
  // callers must not fail because of that.
  if (isInsideTransaction()) return (permit) => transact(permit, body)
  const inContext = process.getBuiltinModule("node:async_hooks").AsyncLocalStorage.snapshot()
  updates.set(packed, { definition, body: (...given) => inContext(body, ...given) })
  return async (permit) => {
    const outcomes = new Map<QueuePosition, () => unknown>()
    const lead: Body<A> = async (txn, shape) => {
      outcomes.clear()
      // Choose the followers before the first read, so that the snapshot is not older than any of their calls.
      const followers = permit.position?.nextInLine(updates, (one) => one.definition === definition, followersMax) ?? []
      const result = await inContext(body, txn, shape)
      if (followers.length === 0) return result
      const [ended, endMs] = [new AbortController(), writes.clock.nowMs() + followersMsMax]
      const timeout = writes.clock.pause(followersMsMax, ended.signal)
      for (const [position, follower] of followers) {
        const { apply, store } = staged(txn)
        const [settled] = (await Promise.race([Promise.allSettled([follower.body(txn, shape, store)]), timeout])) ?? []
        // A follower that must wait for an index does so in its own turn.
        if (settled === undefined || (settled.status === "rejected" && settled.reason instanceof NotFilled)) break
        if (settled.status === "fulfilled") {
          outcomes.set(position, () => settled.value)
          apply()
        } else outcomes.set(position, () => Promise.reject(explainIndexError(settled.reason, definition)))
        if (writes.clock.nowMs() >= endMs) break
      }
      ended.abort()
      await writes.snapshots
      return result
    }
    try {
      const result = await transact(permit, lead)
      for (const [position, outcome] of outcomes) position.outcome = outcome
      return result
    } catch (error) {
      const reason = error instanceof KvError && outcomes.size > 0 ? error.reason : undefined
      // Retry without the followers, because the value of a follower may have exceeded a limit.
      if (reason === "refused" || reason === "invalid-argument") return transact(permit, body)
      if (reason === "undetermined")
        for (const position of outcomes.keys()) position.outcome = () => Promise.reject(error)
      throw error
    }
  }
}

/** Buffers a follower's writes, so that they reach the transaction only if the follower succeeds. */
const staged = (txn: StoreTransaction): { readonly store: RowStore; readonly apply: () => void } => {
  const written = new Map<string, { readonly key: Uint8Array; readonly value?: Uint8Array }>()
  const store: RowStore = {
    inner: txn,
    timestamp: txn.timestamp,
    get: async (key) => (written.has(mapKey(key)) ? written.get(mapKey(key))?.value : txn.get(key)),
    put: (key, value) => written.set(mapKey(key), { key, value }),
    delete: (key) => written.set(mapKey(key), { key })
  }
  const apply = (): void => {
    for (const { key, value } of written.values()) value === undefined ? txn.delete(key) : txn.put(key, value)
  }
  return { store, apply }
}
