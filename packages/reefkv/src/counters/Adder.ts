/** `db.add`. Additions that wait at a counter share one place in its queue and one commit, so they succeed or fail together. */
import type { ByteStore } from "@reefkv/client/facade"
import type { Space, Turn, WriteQueue } from "@reefkv/client/internal"
import type { KeyPart } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"
import { KvError } from "../common/errors.ts"
import { type AddOptions, checkedChange } from "./counters.ts"
import { type Change, changeCounter } from "./storedCounter.ts"

type Key = ReadonlyArray<KeyPart> | KeyPart

/** Calls of `add` of one database that can be open at the same time, as many as the client has for other calls. */
const additionsMax = 65_536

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

export class Adder {
  private readonly store: ByteStore
  private readonly writes: WriteQueue
  /** The last batch of each counter, until it begins. */
  private readonly waiting = new Map<string, Batch>()
  private readonly spaces = new WeakMap<Caller, Space>()
  private open = 0

  constructor(store: ByteStore, writes: WriteQueue) {
    this.store = store
    this.writes = writes
  }

  async add(key: Key, amount: bigint, options: AddOptions | undefined, caller: Caller | undefined): Promise<bigint> {
    const change = checkedChange(key, amount, options)
    if (this.open >= additionsMax) {
      const message = `add: ${additionsMax} calls are open already; wait for some of them`
      throw new KvError({ reason: "unavailable", code: "too-many-calls", message })
    }
    this.open += 1
    try {
      return await this.writes.track("writes", () => this.join(change, caller))
    } finally {
      this.open -= 1
    }
  }

  private join(change: Change, caller: Caller | undefined): Promise<bigint> {
    const [id, space] = [mapKey(change.packed), this.spaceOf(caller)]
    let batch = this.waiting.get(id)
    if (batch?.space === space && batch.caller === caller) {
      const { sum } = batch
      batch.sum = { ...sum, amount: sum.amount + change.amount, mayExpire: sum.mayExpire || change.mayExpire }
    } else batch = this.enqueue(id, { caller, space, sum: change })
    const { amount } = batch.sum
    return batch.before.then((before) => before + amount)
  }

  /** A caller that holds locks or a turn does not wait for the calls of others, which may be waiting for it. */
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
    const write = async (turn: Turn): Promise<bigint> => {
      seal()
      turn.begin()
      if (this.writes.snapshots !== undefined) await this.writes.snapshots
      // Only if another process writes the counter at the same time, a lock is worth its request. Then the rerun takes one.
      return this.store.transaction((txn) => changeCounter(txn, txn.get, batch.sum))
    }
    this.waiting.set(id, batch)
    resolve(this.writes.run(batch.space, id, write).finally(seal))
    return batch
  }
}
