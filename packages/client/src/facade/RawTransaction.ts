/**
 * The `tx` of `db.raw.transaction`: a transaction as a program sees it. It has none of the internal operations, refuses
 * surplus arguments, and reports each call to `awaited`. The methods are getters that return bound functions, so that a
 * program can destructure them. Each is created only when it is used, because a small transaction uses only one method.
 */
import type { Isolation } from "../contract/options.ts"
import type { AwaitedCalls } from "./AwaitedCalls.ts"
import type { KvTransaction } from "./ByteStore.ts"
import type { Replays } from "./Replays.ts"
import type { StoreTransaction } from "./Store.ts"
import { checkSurplus, refusedSurplus } from "./surplusArguments.ts"

type Surplus = ReadonlyArray<unknown>

const ttlAdvice = "Raw keys outside of a transaction and rows of collections can expire"

export class RawTransaction implements KvTransaction {
  private readonly txn: StoreTransaction
  private readonly awaited: AwaitedCalls
  private readonly replays: Replays

  constructor(txn: StoreTransaction, awaited: AwaitedCalls, replays: Replays) {
    this.replays = replays
    this.txn = txn
    this.awaited = awaited
  }

  get reader(): KvTransaction["reader"] {
    return this.txn.reader
  }
  get isolation(): Isolation {
    return this.txn.isolation ?? "snapshot"
  }
  get signal(): AbortSignal {
    return this.txn.signal
  }
  get timestamp(): KvTransaction["timestamp"] {
    return () => this.awaited.during(this.txn.timestamp())
  }
  get get(): KvTransaction["get"] {
    return (key, ...surplus: Surplus) => this.awaited.during(refusedSurplus("get", 1, surplus) ?? this.txn.get(key))
  }
  get getString(): KvTransaction["getString"] {
    return (key, ...surplus: Surplus) =>
      this.awaited.during(refusedSurplus("getString", 1, surplus) ?? this.txn.getString(key))
  }
  get getMany(): KvTransaction["getMany"] {
    return (keys, ...surplus: Surplus) =>
      counted(this.awaited, "getMany", surplus, () => this.txn.getMany(this.replays.of(keys)))
  }
  get getForUpdate(): KvTransaction["getForUpdate"] {
    return (key, ...surplus: Surplus) =>
      counted(this.awaited, "getForUpdate", surplus, () => this.txn.getForUpdate(key))
  }
  get lock(): KvTransaction["lock"] {
    return (keys, ...surplus: Surplus) =>
      counted(this.awaited, "lock", surplus, () => this.txn.lock(this.replays.of(keys)))
  }
  get scan(): KvTransaction["scan"] {
    return (options, ...surplus: Surplus) => {
      checkSurplus("scan", 1, surplus)
      return this.txn.scan(options, this.awaited)
    }
  }
  get put(): KvTransaction["put"] {
    return (key, value, ...surplus: Surplus) => {
      checkSurplus("put", [key, value], surplus, ttlAdvice)
      this.awaited.onWriteAtOnce()
      this.txn.put(key, value)
    }
  }
  get insert(): KvTransaction["insert"] {
    return (key, value, ...surplus: Surplus) => {
      checkSurplus("insert", [key, value], surplus, ttlAdvice)
      this.awaited.onWriteAtOnce()
      this.txn.insert(key, value)
    }
  }
  get delete(): KvTransaction["delete"] {
    return (key, ...surplus: Surplus) => {
      checkSurplus("delete", 1, surplus)
      this.awaited.onWriteAtOnce()
      this.txn.delete(key)
    }
  }
  get allowTimeFor(): KvTransaction["allowTimeFor"] {
    return (keys, bytes) => this.txn.allowTimeFor(keys, bytes)
  }
  get limitCommit(): KvTransaction["limitCommit"] {
    return (limit) => this.txn.limitCommit(limit)
  }
}

/** Not a private method, because that could not be called through a proxy of the transaction. */
const counted = <A>(awaited: AwaitedCalls, name: string, surplus: Surplus, call: () => Promise<A>): Promise<A> => {
  checkSurplus(name, 1, surplus)
  return awaited.during(call())
}
