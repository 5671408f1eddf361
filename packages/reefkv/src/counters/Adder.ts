/** `db.add`. The addition that has its turn at a counter also writes those that wait behind it, and they succeed or fail together. */
import type { ByteStore } from "@reefkv/client/facade"
import type { Space, Turn, WriteQueue } from "@reefkv/client/internal"
import type { KeyPart } from "@reefkv/format"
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

export class Adder {
  private readonly store: ByteStore
  private readonly writes: WriteQueue
  private readonly additions = new WeakMap<Uint8Array, { change: Change; caller: Caller | undefined }>()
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
    this.additions.set(change.packed, { change, caller })
    const adding = this.writes.run(this.spaceOf(caller), change.packed, (turn) => this.write(turn, change, caller))
    return adding.finally(() => this.open--)
  }

  /** A caller that holds locks or a turn does not wait for the calls of others, which may be waiting for it. */
  private spaceOf(caller: Caller | undefined): Space {
    if (caller?.blocksOthers !== true) return counters
    const space = this.spaces.get(caller) ?? Symbol("counters of one caller")
    this.spaces.set(caller, space)
    return space
  }

  private async write(turn: Turn, first: Change, caller: Caller | undefined): Promise<bigint> {
    turn.begin()
    const followers = turn.place?.nextInLine(this.additions, (one) => one.caller === caller, additionsMax) ?? []
    // All additions happen at one timestamp, so only the first one can create the counter and set its TTL.
    const sum = { ...first }
    for (const [place, { change }] of followers) {
      sum.amount += change.amount
      sum.mayExpire ||= change.mayExpire
      const { amount } = sum
      place.outcome = async () => (await before) + amount
    }
    if (this.writes.snapshots !== undefined) await this.writes.snapshots
    // Only if another process writes the counter at the same time, a lock is worth its request. Then the rerun takes one.
    const before = this.store.transaction((txn) => changeCounter(txn, txn.get, sum))
    return (await before) + first.amount
  }
}
