/** Counters: a bigint for each key, which can expire. */
import type { ByteStore, KvSnapshot, KvTransaction } from "@reefkv/client/facade"
import { checkOptions, type Space, type Turn, type WriteQueue } from "@reefkv/client/internal"
import { counterDueExtraBytes, type KeyPart, keyBytesMax } from "@reefkv/format/internal"
import type { GetNow } from "./collections/ReadAccess.ts"
import { type Duration, millisOf } from "./common/duration.ts"
import { CollectionError, KvError, tooLong } from "./common/errors.ts"
import { storedKey } from "./common/storedKey.ts"
import { type Change, canExpire, changeCounter, plainTotalNow, readCounter } from "./storedCounter.ts"

type Key = ReadonlyArray<KeyPart>

export interface AddOptions {
  /**
   * If this call creates the counter, the counter expires after this time, such as `"30s"` or `"5m"`. An expired
   * counter is 0, and the next `add` creates it again. The option has no effect on an existing counter, so a counter
   * that was created without a TTL never expires.
   */
  readonly ttl?: Duration
}

const checked = (key: Key, amount: bigint, options: AddOptions | undefined): Change => {
  const packed = storedKey(key, "counter")
  if (typeof amount !== "bigint") {
    const problem = `an amount is a bigint, this is ${typeof amount}`
    throw new CollectionError("invalid-value", problem, { collection: "counter", key })
  }
  if (options !== undefined) checkOptions("add", options, ["ttl"])
  const ttlMs = options?.ttl === undefined ? undefined : millisOf("add: ttl", options.ttl)
  if (ttlMs !== undefined && !canExpire(packed)) {
    const problem = tooLong("with a ttl the key", packed.length + counterDueExtraBytes, keyBytesMax)
    throw new CollectionError("invalid-key", problem, { collection: "counter" })
  }
  return { packed, amount, ttlMs, mayExpire: ttlMs !== undefined }
}

export const add = async (txn: KvTransaction, key: Key, amount: bigint, options?: AddOptions): Promise<bigint> =>
  // Without the lock, transactions that add at the same time would run again and again.
  (await changeCounter(txn, txn.getForUpdate, checked(key, amount, options))) + amount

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
  readonly holdsLocks: boolean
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
    const change = checked(key, amount, options)
    this.writes.checkAccepts()
    if (this.open >= additionsMax) {
      const message = `add: ${additionsMax} calls are open already; wait for some of them`
      throw new KvError({ reason: "unavailable", message })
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

  /** A caller that holds locks does not wait for the calls of others, which may be waiting for those locks. */
  private spaceOf(caller: Caller | undefined): Space {
    if (caller?.holdsLocks !== true) return counters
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
    let attempts = 0
    // Only if another process writes the counter at the same time, a lock is worth its request.
    return this.store.transaction((txn) => changeCounter(txn, attempts++ === 0 ? txn.get : txn.getForUpdate, together))
  }
}

/** `getNow` reads the same as `reader()`. */
export const total = async (reader: () => KvSnapshot, getNow: GetNow, key: Key): Promise<bigint> => {
  const packed = storedKey(key, "counter")
  return plainTotalNow(getNow, packed) ?? (await readCounter(reader(), packed)).total
}

export const expiresIn = async (reader: KvSnapshot, key: Key): Promise<number | undefined> =>
  (await readCounter(reader, storedKey(key, "counter"))).leftMs
