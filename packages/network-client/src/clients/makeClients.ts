/**
 * The raw and the transactional client, over the same connections.
 *
 * With API versions dual and V2 each has keys of its own. With V1 both would write into the same regions in different forms: a raw scan
 * would return the records of transactions, and a raw range delete would destroy them. So the first use decides which of the two
 * can be used.
 */

import { Context, Effect, type Scope } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { KeyForm } from "../keyForm/KeyForm.ts"
import { bothKinds, noTransactions } from "../keyForm/refusals.ts"
import { hasRestoreMark, restoreChecks, schedulers } from "../pd/restoreCheck.ts"
import { rawClientOver } from "../raw/makeRawClient.ts"
import { RawClient, type RawClientService } from "../raw/RawClient.ts"
import { makeRouting, type RoutingParts } from "../routing/makeRouting.ts"
import { TxnClient, type TxnClientService } from "../txn/TxnClient.ts"
import { makeTxnClient } from "./makeTxnClient.ts"

export interface Clients {
  readonly raw: RawClientService
  readonly txn: TxnClientService
}

/** The two clients, in an object that is also the raw client. */
export type ClientsAndRaw = Clients & RawClientService

export const withRawMembers = (clients: Clients): ClientsAndRaw => ({ ...clients.raw, ...clients })

export interface ClientsParts extends KeyForm, Omit<RoutingParts, "codec" | "refusal" | "search"> {}

/** Closing the scope fails all open calls and then closes the connections to the stores. */
export const makeClients = Effect.fnUntraced(function* (
  parts: ClientsParts
): Effect.fn.Return<Clients, KvError, Scope.Scope> {
  let usedRaw = false
  let usedTxn = false
  /** A transaction began after a raw call, when the version was not known yet. */
  let mixedEarly = false
  const { search } = parts
  const sharesRegions = (): boolean =>
    search === undefined ? parts.sharesRegions : search.found() === "V1" || search.found() === "V1TTL"
  const routing = yield* makeRouting({
    ...parts,
    codec: parts.rawCodec,
    refusal: () => {
      if (usedTxn) return bothKinds("transactions", "raw calls")
      usedRaw = true
      return undefined
    }
  })
  const txnRefusal = (isMixed: boolean): KvError | undefined => {
    if (search?.found() === "V1TTL") return noTransactions()
    return isMixed && sharesRegions() ? bothKinds("raw calls", "transactions") : undefined
  }
  const txn = yield* makeTxnClient(
    routing.forKeys(
      parts.txnCodec,
      () => {
        mixedEarly ||= usedRaw && search?.found() === undefined
        return txnRefusal(usedRaw)
      },
      search && (() => txnRefusal(mixedEarly))
    )
  )
  const run = Effect.runPromiseWith(yield* Effect.context<never>())
  const { keyspace } = parts.context
  const keyspaceId = keyspace?.case === "keyspaceId" ? keyspace.value : undefined
  schedulers.set(txn.watch, { pd: parts.pd, keyspaceId })
  restoreChecks.set(txn.watch, () => {
    const deadlineMs = routing.runner.nowMs() + routing.settings.timeoutMs
    return run(hasRestoreMark(parts.pd, keyspaceId, deadlineMs), routing.runOptions)
  })
  // Only a success counts: a store that does not serve transactions has refused them.
  const onCommitted = (): void => {
    usedTxn = sharesRegions() && !usedRaw
  }
  const raw = rawClientOver(routing)
  if (!parts.sharesRegions) return { raw, txn }
  return {
    raw,
    txn: {
      ...txn,
      transaction: (body, options) => Effect.tap(txn.transaction(body, options), () => Effect.sync(onCommitted)),
      transactionAsync: async (body, options) => {
        const result = await txn.transactionAsync(body, options)
        onCommitted()
        return result
      }
    }
  }
})

export const contextOf = ({ raw, txn }: Clients): Context.Context<RawClient | TxnClient> =>
  Context.make(RawClient, raw).pipe(Context.add(TxnClient, txn))
