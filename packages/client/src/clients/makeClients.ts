/**
 * Creates the raw client and the transactional client, which share their connections.
 *
 * With the API versions dual and V2, raw keys and transactional keys are separate. With V1 both clients would write
 * into the same regions in different formats: a raw scan would return the records of transactions, and a raw range
 * delete would destroy them. So with V1, whichever client is used first disables the other.
 */

import { Context, Effect, type Scope } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { serversOf } from "../contract/Servers.ts"
import type { KeyForm } from "../keyForm/KeyForm.ts"
import { bothKinds, noTransactions, noWritesBesideWatch, onlyV2 } from "../keyForm/refusals.ts"
import { rawClientOver } from "../raw/makeRawClient.ts"
import { RawClient, type RawClientService } from "../raw/RawClient.ts"
import { makeRouting, type RoutingParts } from "../routing/makeRouting.ts"
import { storeHas } from "../servers/abilities.ts"
import { makeTxnClient } from "./makeTxnClient.ts"
import { TxnClient, type TxnClientService } from "./TxnClient.ts"

export interface Clients {
  readonly raw: RawClientService
  readonly txn: TxnClientService
}

export interface ClientsParts extends KeyForm, Omit<RoutingParts, "codec" | "refusal" | "refusalOfLookUps" | "search"> {
  readonly tikvHistoryMs?: number | undefined
}

/**
 * Returns true for a key of TiDB, which begins with `m` or `t`. A TiKV with API V2 still serves V1 transactions on
 * those keys.
 */
const isOfTidb = ({ key }: { readonly key: Uint8Array }): boolean => key[0] === 0x6d || key[0] === 0x74

/** Closing the scope fails all open calls and then closes the connections to the stores. */
export const makeClients = Effect.fnUntraced(function* (
  parts: ClientsParts
): Effect.fn.Return<Clients, KvError, Scope.Scope> {
  let usedRaw = false
  let usedTxn = false
  let usedWatch = false
  /** True if a transaction began after a raw call, before the API version was known. */
  let mixedEarly = false
  const { search } = parts
  const sharesRegions = (): boolean =>
    search === undefined ? parts.sharesRegions : search.found() === "V1" || search.found() === "V1TTL"
  const { known } = serversOf(parts)
  const tikvHas = (version: "isV1Ttl" | "isV2"): boolean => {
    const kind = known()
    return kind?.name === "TiKV" && kind[version] === true
  }
  const lacksV2 = (): boolean => parts.rawCodec.api !== "V2" && tikvHas("isV2")
  const routing = yield* makeRouting({
    ...parts,
    codec: parts.rawCodec,
    refusal: () => {
      if (usedTxn) return bothKinds("transactions", "raw calls", known())
      usedRaw = true
      return undefined
    },
    refusalOfLookUps: () => (lacksV2() ? onlyV2() : undefined)
  })
  const txnRefusal = (isMixed: boolean): KvError | undefined => {
    if (search?.found() === "V1TTL" || tikvHas("isV1Ttl")) return noTransactions(known())
    if (lacksV2()) return undefined
    return isMixed && sharesRegions() ? bothKinds("raw calls", "transactions", known()) : undefined
  }
  const { keyspace } = parts.context
  const keyspaceId = keyspace?.case === "keyspaceId" ? keyspace.value : undefined
  const txn = yield* makeTxnClient(
    routing.forKeys(
      parts.txnCodec,
      () => {
        mixedEarly ||= usedRaw && search?.found() === undefined
        return txnRefusal(usedRaw)
      },
      search && ((asked) => (lacksV2() && !asked.every(isOfTidb) ? onlyV2() : txnRefusal(mixedEarly)))
    ),
    { pd: parts.pd, keyspaceId },
    parts.tikvHistoryMs,
    () => {
      // Do not count a watch that follows a raw call, because with API version V1 it is refused.
      usedWatch ||= !usedRaw
    }
  )
  // Count only a successful transaction as use, because a store without transactions refuses them, and raw calls must
  // still work.
  const onCommitted = (): void => {
    usedTxn = sharesRegions() && !usedRaw
  }
  const raw = rawClientOver(routing, (storeId) =>
    usedWatch && sharesRegions() && !storeHas(routing, storeId, "rawWritesBesideFeed") ? noWritesBesideWatch : undefined
  )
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
