/**
 * Money that moves between accounts for as long as the playground runs, so that there are transactions to watch. The accounts
 * are spread over several regions, because a transaction within one region needs no second phase.
 */

import { RawClient, TxnClient } from "@reefkv/client"
import { Security } from "@reefkv/rpc"
import { encodeMemcomparable } from "@reefkv/wire"
import { Effect, Random, Schedule } from "effect"

const ACCOUNTS = 200
const START_BALANCE = 1_000
const PAUSE = "1500 millis"
/** Two cuts, one after the other. A region reports to the scheduler every two seconds. */
const CUTS = 2
const CUT_PAUSE = "5 seconds"

const accountKey = (number: number): string => `account/${String(number).padStart(3, "0")}`

const post = Effect.fnUntraced(function* (scheduler: string, path: string, body: unknown) {
  const { tls } = yield* Security
  return yield* Effect.tryPromise(async (signal) => {
    const headers = { "content-type": "application/json" }
    const { ca, cert, key } = tls?.current() ?? {}
    // The cluster is on this machine, where the proxy in `http_proxy` cannot reach it.
    const options = { method: "POST", headers, body: JSON.stringify(body), signal, proxy: false } as const
    const response = await fetch(
      `${scheduler}/dashboard/api/${path}`,
      tls === undefined ? options : { ...options, tls: { ca, cert, key } }
    )
    return (await response.json()) as { readonly regionId?: number }
  })
})

/** Asks for the split of the last account's region, as a person in the dashboard can. */
const cut = Effect.fnUntraced(function* (scheduler: string) {
  const key = accountKey(ACCOUNTS - 1)
  const { regionId } = yield* post(scheduler, "keys", { op: "get", key, isTransaction: true })
  if (regionId !== undefined) yield* post(scheduler, "actions", { action: "split", regionId })
})

/** Where raw keys share the accounts' region, its middle is not between two accounts. */
const cutAtAccounts = Effect.gen(function* () {
  const numbers = Array.from({ length: CUTS }, (_, i) => Math.floor((ACCOUNTS * (i + 1)) / (CUTS + 1)))
  yield* (yield* RawClient).splitRegions(numbers.map((number) => encodeMemcomparable(Buffer.from(accountKey(number)))))
}).pipe(Effect.ignore)

const transfer = Effect.gen(function* () {
  const client = yield* TxnClient
  const from = accountKey(yield* Random.nextIntBetween(0, ACCOUNTS, { halfOpen: true }))
  const to = accountKey(yield* Random.nextIntBetween(0, ACCOUNTS, { halfOpen: true }))
  const amount = yield* Random.nextIntBetween(1, 100)
  if (from === to) return
  yield* client.transaction((txn) =>
    Effect.gen(function* () {
      const balanceOf = (key: string) => Effect.map(txn.get(key), (value) => Number(new TextDecoder().decode(value)))
      const rest = (yield* balanceOf(from)) - amount
      if (rest < 0) return
      txn.put(to, String((yield* balanceOf(to)) + amount))
      txn.put(from, String(rest))
    })
  )
})

/** `scheduler`: its URL. Never ends. A transfer that fails, as when a store has died, is left out. */
export const runTransfers = Effect.fnUntraced(function* (scheduler: string, version: "V2" | "DUAL") {
  const client = yield* TxnClient
  yield* client.transaction((txn) =>
    Effect.sync(() => {
      for (let number = 0; number < ACCOUNTS; number++) txn.put(accountKey(number), String(START_BALANCE))
    })
  )
  const cuts =
    version === "DUAL"
      ? cutAtAccounts
      : Effect.repeat(Effect.ignore(cut(scheduler)), { schedule: Schedule.spaced(CUT_PAUSE), times: CUTS - 1 })
  const transfers = Effect.repeat(Effect.ignore(transfer), Schedule.spaced(PAUSE))
  yield* Effect.all([cuts, transfers], { concurrency: 2, discard: true })
})
