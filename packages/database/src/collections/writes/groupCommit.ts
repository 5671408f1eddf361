/**
 * Implements the option `groupCommit`. The update that is first in a row's write queue, the leader, also runs the
 * updates that wait directly behind it, the followers, in its own transaction. The followers keep their positions in
 * the queue. If the leader fails without having written anything, each follower therefore runs by itself, with its own
 * timeout.
 */
import type { Claim, StoreTransaction } from "@reefkv/client"
import { isInsideTransaction, type QueuePosition, type Start, type WritePermit, type WriteQueue } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import { KvError } from "../../errors/errors.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { explainIndexError } from "../rows/explainIndexError.ts"
import type { RowStore } from "../rows/RowStore.ts"
import { NotFilled } from "../rows/UnfilledUnique.ts"
import type { Body, UpdateBody } from "./Body.ts"

export const followersMax = 255
/**
 * After this time the leader commits without the remaining followers. The wait must be bounded, because a follower's
 * asynchronous schema may itself be waiting for the leader.
 */
export const followersMsMax = 100

/** The claim of an update that can follow a leader. The leader finds the update's body in it. */
class Follower {
  readonly key: Uint8Array
  readonly definition: AnyCollection
  readonly body: UpdateBody<unknown>

  constructor(key: Uint8Array, definition: AnyCollection, body: UpdateBody<unknown>) {
    this.key = key
    this.definition = definition
    this.body = body
  }
}

/**
 * Returns the claim of an update, and the function that starts it as the leader of a group. `transact` runs a body in a
 * new transaction.
 */
export const withGroupCommit = <A>(
  writes: WriteQueue,
  definition: AnyCollection,
  packed: Uint8Array,
  body: UpdateBody<A>,
  transact: (permit: WritePermit, body: Body<A>) => Promise<A>
): { readonly claim: Claim; readonly start: Start<A> } => {
  const alone: Start<A> = (permit) => transact(permit, (txn, shape) => body(txn, shape, txn))
  // A call from inside another transaction joins no group. It may wait for a lock of that transaction, and other
  // callers must not fail because of that.
  if (isInsideTransaction()) return { claim: packed, start: alone }
  const inContext = process.getBuiltinModule("node:async_hooks").AsyncLocalStorage.snapshot()
  const canFollow = (claim: Claim): claim is Follower => claim instanceof Follower && claim.definition === definition
  const start: Start<A> = async (permit) => {
    const outcomes = new Map<QueuePosition, () => unknown>()
    const lead: Body<A> = async (txn, shape) => {
      outcomes.clear()
      // Choose the followers before the first read, so that the snapshot is not older than any of their calls.
      const followers = permit.position?.nextInLine(canFollow, followersMax) ?? []
      const result = await inContext(body, txn, shape, txn)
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
      if (reason === "refused" || reason === "invalid-argument") return alone(permit)
      if (reason === "undetermined")
        for (const position of outcomes.keys()) position.outcome = () => Promise.reject(error)
      throw error
    }
  }
  return { claim: new Follower(packed, definition, (...given) => inContext(body, ...given)), start }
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
