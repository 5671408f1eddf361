/** `db.add`. Additions that wait at a counter share one position in its queue and one commit, so they succeed or fail together. */
import type { ByteStore } from "@reefkv/client/facade"
import type { Space, WritePermit, WriteQueue } from "@reefkv/client/internal"
import type { KeyPart } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"
import { type AddOptions, checkedChange } from "./counters.ts"
import { type Change, changeCounter } from "./storedCounter.ts"

type Key = ReadonlyArray<KeyPart> | KeyPart

const counters = Symbol("counters")

/** The transaction whose function has called `db.add`. */
interface Caller {
  readonly blocksOthers: boolean
}

interface Batch {
  readonly caller: Caller | undefined
  readonly space: Space
  /** All additions happen at one timestamp, so only the first one can create the counter and set its TTL. */
  sum: Change
  /** What the counter was before. */
  readonly before: Promise<bigint>
}

/** The total after the additions that the batch has so far. */
const totalAfter = ({ before, sum: { amount } }: Batch): Promise<bigint> => before.then((total) => total + amount)

export class Adder {
  private readonly store: ByteStore
  private readonly writes: WriteQueue
  /** The last batch of each counter, until it begins. */
  private readonly waiting = new Map<string, Batch>()
  private readonly spaces = new WeakMap<Caller, Space>()

  constructor(store: ByteStore, writes: WriteQueue) {
    this.store = store
    this.writes = writes
  }

  /** Each call counts as one open write: the first of a batch by its position in the queue, and the others by `track`. */
  async add(key: Key, amount: bigint, options: AddOptions | undefined, caller: Caller | undefined): Promise<bigint> {
    const change = checkedChange(key, amount, options)
    const [id, space] = [mapKey(change.packed), this.spaceOf(caller)]
    const batch = this.waiting.get(id)
    if (batch?.space !== space || batch.caller !== caller)
      return totalAfter(this.enqueue(id, { caller, space, sum: change }))
    return this.writes.track("writes", () => {
      const { sum } = batch
      batch.sum = { ...sum, amount: sum.amount + change.amount, mayExpire: sum.mayExpire || change.mayExpire }
      return totalAfter(batch)
    })
  }

  /** A caller that holds locks or a write permit does not wait for the calls of others, which may be waiting for it. */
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
      // Only if another process writes the counter at the same time, a lock is worth its request. Then the rerun takes one.
      return this.store.transaction((txn) => changeCounter(txn, txn.get, batch.sum))
    }
    this.waiting.set(id, batch)
    resolve(this.writes.run(batch.space, id, write).finally(seal))
    return batch
  }
}
