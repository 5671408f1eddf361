/**
 * The etcd key from which older clients and the GC test suites read the txn safe point, as decimal text. PD stores the
 * txn safe point only in this key. This scheduler also has a separate record for it, and changes the key and the record
 * in one atomic write. Source: client-go `tikv/safepoint.go`; PD `pkg/utils/keypath`.
 */
import { etcdserverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { EtcdRefusal } from "../etcd/EtcdRefusal.ts"
import type { OwnEtcd } from "../etcd/EtcdService.ts"
import type { Command } from "../records/persist.ts"
import type { ScopeCommands } from "./gcRecords.ts"

export const SAVED_SAFE_POINT_KEY = "/tidb/store/gcworker/saved_safe_point"

const toText = new TextEncoder()
const fromText = new TextDecoder()

/** The timestamp that a put of the key asks for. */
export const safePointIn = ({ value }: etcdserverpb.PutRequest): Effect.Effect<bigint, SchedulerError> => {
  const text = fromText.decode(value)
  return /^\d{1,20}$/.test(text)
    ? Effect.succeed(BigInt(text))
    : Effect.fail(schedulerError("refused", `the value of ${SAVED_SAFE_POINT_KEY} must be a timestamp in decimal`))
}

export interface SavedSafePoint {
  /** Whether the key has this txn safe point. An absent key means 0. */
  is(ts: bigint): Effect.Effect<boolean>
  /** Writes the key, the record of the txn safe point, and `others`. `request` has the options of a client's put. */
  write(
    ts: bigint,
    others: ReadonlyArray<Command>,
    request?: etcdserverpb.PutRequest
  ): Effect.Effect<etcdserverpb.PutResponse, EtcdRefusal | SchedulerError>
}

/**
 * Gives access to the key of one keyspace, or of the cluster. `prefix` is the prefix of the keyspace's etcd keys, and
 * is empty for the cluster.
 */
export const makeSavedSafePoint = (etcd: OwnEtcd, prefix: string, commands: ScopeCommands): SavedSafePoint => {
  const key = toText.encode(prefix + SAVED_SAFE_POINT_KEY)
  return {
    is: (ts) =>
      etcd.range(etcdserverpb.RangeRequest.create({ key })).pipe(
        Effect.map(({ kvs }) => (kvs[0] === undefined ? "0" : fromText.decode(kvs[0].value)) === ts.toString()),
        // A read of one key at the newest revision is never refused, and is answered from memory.
        Effect.orDie
      ),
    write: (ts, others, request = etcdserverpb.PutRequest.create({ key })) =>
      etcd.putWith({ ...request, value: toText.encode(ts.toString()) }, [commands.txnSafePoint(ts), ...others])
  }
}
