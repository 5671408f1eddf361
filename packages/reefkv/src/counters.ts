/** Counters: a bigint for each key. */
import type { ByteStore, KvSnapshot, KvTransaction } from "@reefkv/client/facade"
import { decodeValue, encodeValue, type KeyPart } from "@reefkv/format"
import { CollectionError, KvError } from "./common/errors.ts"
import { storedKey } from "./common/storedKey.ts"

type Key = ReadonlyArray<KeyPart>

const checked = (key: Key, amount: bigint): Uint8Array => {
  const packed = storedKey(key, "counter")
  if (typeof amount === "bigint") return packed
  const problem = `an amount is a bigint, this is ${typeof amount}`
  throw new CollectionError("invalid-value", problem, { collection: "counter", key })
}

export const add = async (txn: KvTransaction, key: Key, amount: bigint): Promise<bigint> => {
  const packed = checked(key, amount)
  // Without the lock, transactions that add at the same time would run again and again.
  const sum = totalIn(await txn.getForUpdate(packed)) + amount
  txn.put(packed, encodeValue(sum))
  return sum
}

interface Addition {
  readonly amount: bigint
  readonly resolve: (sum: bigint) => void
  readonly reject: (error: unknown) => void
}

/** Calls of `add` of one database that can be open at the same time, as many as the client has for other calls. */
const additionsMax = 65_536

/** Adds outside of transactions. Calls that arrive while their counter is being written are written together, as the next ones. */
export class Adder {
  private readonly store: ByteStore
  /** The calls that wait, for each counter that is being written. */
  private readonly waiting = new Map<string, Array<Addition>>()
  private open = 0

  constructor(store: ByteStore) {
    this.store = store
  }

  async add(key: Key, amount: bigint): Promise<bigint> {
    const packed = checked(key, amount)
    if (this.open >= additionsMax) {
      const message = `add: ${additionsMax} calls are open already; wait for some of them`
      throw new KvError({ reason: "unavailable", message })
    }
    this.open += 1
    const id = Buffer.from(packed).toString("latin1")
    return new Promise<bigint>((resolve, reject) => {
      const addition = { amount, resolve, reject }
      const waiting = this.waiting.get(id)
      if (waiting === undefined) void this.write(id, packed, [addition])
      else waiting.push(addition)
    }).finally(() => {
      this.open -= 1
    })
  }

  private async write(id: string, packed: Uint8Array, first: Array<Addition>): Promise<void> {
    for (let additions = first; additions.length > 0; additions = this.waiting.get(id) ?? []) {
      this.waiting.set(id, [])
      try {
        let sum = await this.writeSum(packed, additions)
        for (const { amount, resolve } of additions) {
          sum += amount
          resolve(sum)
        }
      } catch (error) {
        for (const { reject } of additions) reject(error)
      }
    }
    this.waiting.delete(id)
  }

  /** Returns what the counter was before. */
  private writeSum(packed: Uint8Array, additions: ReadonlyArray<Addition>): Promise<bigint> {
    const amount = additions.reduce((sum, addition) => sum + addition.amount, 0n)
    let isFirst = true
    return this.store.transaction(async (txn) => {
      // Only if another process writes the counter at the same time, a lock is worth its request.
      const before = totalIn(await (isFirst ? txn.get(packed) : txn.getForUpdate(packed)))
      isFirst = false
      txn.put(packed, encodeValue(before + amount))
      return before
    })
  }
}

export const total = async (reader: KvSnapshot, key: Key): Promise<bigint> =>
  totalIn(await reader.get(storedKey(key, "counter")))

const totalIn = (bytes: Uint8Array | undefined): bigint => {
  if (bytes === undefined) return 0n
  const found = decodeValue(bytes)
  if (typeof found !== "bigint") throw new Error(`a counter holds ${typeof found} instead of a bigint`)
  return found
}
