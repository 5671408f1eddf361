/** `db.add`: additions to counters outside of transactions. */
import type { ByteStore } from "@reefkv/client/facade"
import type { Space, Turn, WriteQueue } from "@reefkv/client/internal"
import type { KeyPart } from "@reefkv/format"
import { KvError } from "../common/errors.ts"
import { type AddOptions, checkedChange } from "./counters.ts"
import { type Change, changeCounter } from "./storedCounter.ts"

type Key = ReadonlyArray<KeyPart> | KeyPart

interface Addition {
  readonly change: Change
  readonly resolve: (sum: bigint) => void
  readonly reject: (error: unknown) => void
}

/** Calls of `add` of one database that can be open at the same time, as many as the client has for other calls. */
const additionsMax = 65_536

const counters = Symbol("counters")

/** The transaction whose function has called `db.add`. */
interface Caller {
  readonly blocksOthers: boolean
}

/** Additions that are written together, in the asynchronous context of the first one. */
interface Batch {
  readonly caller: Caller | undefined
  readonly additions: Array<Addition>
  readonly space: Space
}

/**
 * Adds outside of transactions, in the order of the calls. Calls that arrive while their counter is being written are
 * written together, as the next ones.
 */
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
    this.writes.checkAccepts()
    if (this.open >= additionsMax) {
      const message = `add: ${additionsMax} calls are open already; wait for some of them`
      throw new KvError({ reason: "unavailable", code: "too-many-calls", message })
    }
    this.open += 1
    return new Promise<bigint>((resolve, reject) => this.enqueue({ change, resolve, reject }, caller)).finally(() => {
      this.open -= 1
    })
  }

  private enqueue(addition: Addition, caller: Caller | undefined): void {
    const { packed } = addition.change
    const id = Buffer.from(packed).toString("latin1")
    const space = this.spaceOf(caller)
    const last = this.waiting.get(id)
    if (last?.space === space && last.caller === caller) {
      last.additions.push(addition)
      return
    }
    const batch: Batch = { caller, additions: [addition], space }
    const seal = (): void => {
      if (this.waiting.get(id) === batch) this.waiting.delete(id)
    }
    const start = (turn: Turn): Promise<void> => {
      seal()
      turn.begin()
      return this.write(packed, batch.additions)
    }
    this.waiting.set(id, batch)
    this.writes.run(space, id, start).catch((error: unknown) => {
      seal()
      for (const { reject } of batch.additions) reject(error)
    })
  }

  /** A caller that holds locks or a turn does not wait for the calls of others, which may be waiting for it. */
  private spaceOf(caller: Caller | undefined): Space {
    if (caller?.blocksOthers !== true) return counters
    const space = this.spaces.get(caller) ?? Symbol("counters of one caller")
    this.spaces.set(caller, space)
    return space
  }

  private async write(packed: Uint8Array, additions: ReadonlyArray<Addition>): Promise<void> {
    let sum = await this.writeSum(packed, additions)
    for (const { change, resolve } of additions) {
      sum += change.amount
      resolve(sum)
    }
  }

  /** Returns what the counter was before. All additions happen at one timestamp, so only the first one can create the counter. */
  private writeSum(packed: Uint8Array, additions: ReadonlyArray<Addition>): Promise<bigint> {
    const together: Change = {
      packed,
      amount: additions.reduce((sum, { change }) => sum + change.amount, 0n),
      ttlMs: additions[0]?.change.ttlMs,
      mayExpire: additions.some(({ change }) => change.mayExpire)
    }
    // Only if another process writes the counter at the same time, a lock is worth its request. Then the rerun takes one.
    return this.store.transaction((txn) => changeCounter(txn, txn.get, together))
  }
}
