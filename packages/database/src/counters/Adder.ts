/**
 * Implements `db.add` and `db.deleteCounter`. Additions that are waiting for the same counter are batched: they share
 * one position in the write queue and one commit, so they succeed or fail together.
 */
import type { Space, Store, WritePermit, WriteQueue } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import type { KeyPart } from "../format/key.ts"
import { storedKey } from "../store/storedKey.ts"
import { type AddOptions, checkedChange } from "./counters.ts"
import { type Change, changeCounter, deleteStored } from "./storedCounter.ts"

type Key = ReadonlyArray<KeyPart> | KeyPart

const counters = Symbol("counters")

/** The transaction whose function has called `db.add`. */
interface Caller {
  readonly blocksOthers: boolean
}

interface Batch {
  readonly caller: Caller | undefined
  readonly space: Space
  /**
   * The sum of the batch's additions. They all happen at one timestamp, so only the first addition can create the
   * counter and set its TTL.
   */
  sum: Change
  /** The counter's value before the batch. */
  readonly before: Promise<bigint>
}

/** The total after the additions that the batch has so far. */
const totalAfter = ({ before, sum: { amount } }: Batch): Promise<bigint> => before.then((total) => total + amount)

export class Adder {
  private readonly store: Store
  private readonly writes: WriteQueue
  /** The batch of each counter that has not begun yet, and that further additions can join. */
  private readonly waiting = new Map<string, Batch>()
  private readonly spaces = new WeakMap<Caller, Space>()

  constructor(store: Store, writes: WriteQueue) {
    this.store = store
    this.writes = writes
  }

  /**
   * Adds to a counter, and returns the new total. Each call counts as one open write: the first call of a batch through
   * its position in the queue, and later calls through `track`.
   */
  async add(key: Key, amount: bigint, options: AddOptions | undefined, caller: Caller | undefined): Promise<bigint> {
    const change = checkedChange(key, amount, options)
    const [id, space] = [mapKey(change.packed), this.spaceOf(caller)]
    const batch = this.waiting.get(id)
    // A call from inside a transaction shares no batch, because it alone may be refused, or wait for that transaction.
    if (batch?.space !== space || caller !== undefined || batch.caller !== undefined)
      return totalAfter(this.enqueue(id, { caller, space, sum: change }))
    return this.writes.track("writes", () => {
      const { sum } = batch
      batch.sum = { ...sum, amount: sum.amount + change.amount, mayExpire: sum.mayExpire || change.mayExpire }
      return totalAfter(batch)
    })
  }

  /** Deletes a counter after the earlier additions, and before the later ones. */
  async delete(key: Key, caller: Caller | undefined): Promise<boolean> {
    const packed = storedKey(key, "counter")
    const id = mapKey(packed)
    // Close the waiting batch, because a later addition that joined it would overtake the deletion.
    this.waiting.delete(id)
    return this.writes.run(this.spaceOf(caller), id, async (permit) => {
      permit.begin()
      if (this.writes.snapshots !== undefined) await this.writes.snapshots
      return this.store.transaction((txn) => deleteStored(txn, txn.get, packed))
    })
  }

  /**
   * Returns the queue space in which the caller's additions are ordered. A caller that holds locks or a write permit
   * gets a space of its own, because waiting behind other callers, which may be waiting for it, could deadlock.
   */
  private spaceOf(caller: Caller | undefined): Space {
    if (caller?.blocksOthers !== true) return counters
    const space = this.spaces.get(caller) ?? Symbol("counters of one caller")
    this.spaces.set(caller, space)
    return space
  }

  private enqueue(id: string, first: Omit<Batch, "before">): Batch {
    const { promise: before, resolve } = Promise.withResolvers<bigint>()
    const batch: Batch = { ...first, before }
    const seal = () => this.waiting.get(id) === batch && this.waiting.delete(id)
    const write = async (permit: WritePermit): Promise<bigint> => {
      seal()
      permit.begin()
      if (this.writes.snapshots !== undefined) await this.writes.snapshots
      // Read without a lock. A lock is worth its extra request only if another process writes the counter concurrently
      // and the store has no turns. In that case the retry takes the lock.
      return this.store.transaction((txn) => {
        txn.announceWrite()
        return changeCounter(txn, txn.get, batch.sum)
      })
    }
    this.waiting.set(id, batch)
    resolve(this.writes.run(batch.space, id, write).finally(seal))
    return batch
  }
}
