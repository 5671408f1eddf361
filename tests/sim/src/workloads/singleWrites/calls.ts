/** Single writes as the collections of the library make them. */
import { type KvError, ownTransaction, type Transaction, type TxnClientService } from "@reefkv/client"
import { Effect } from "effect"
import { numberOf } from "../scenarios/transactions/transacting.ts"

export type Call<A> = (client: TxnClientService) => Effect.Effect<A, KvError>

/** Adds one to the key. Each run of the function does `work` between its read and its write. */
export const update =
  (key: string, work: Effect.Effect<void> = Effect.void): Call<void> =>
  (client) => {
    const body = Effect.fnUntraced(function* (txn: Transaction) {
      txn.announceWrite()
      const value = yield* txn.get(key)
      yield* work
      txn.put(key, String(numberOf(value) + 1))
    })
    return client.transaction(body, ownTransaction)
  }

export const put =
  (key: string, value: string): Call<void> =>
  (client) =>
    client.transaction((txn) => Effect.sync(() => txn.put(key, value)), ownTransaction)

/** Creates the key, and returns false if it exists. Only a run that may not presume its absence reads it. */
export const insert =
  (key: string, value: string): Call<boolean> =>
  (client) => {
    const body = Effect.fnUntraced(function* (txn: Transaction) {
      if (txn.presumeAbsence() !== undefined) txn.insert(key, value)
      else if ((yield* txn.get(key)) === undefined) txn.put(key, value)
      else return false
      return true
    })
    return client.transaction(body, ownTransaction)
  }
