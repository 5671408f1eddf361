/** Why a call does not fit the cluster's API version, and the setting that helps. */
import { printable, TRANSACTIONS_ADVICE } from "@reefkv/wire"
import { KvError } from "../contract/KvError.ts"

const refused = (message: string): KvError => new KvError({ reason: "refused", message })

export const noTransactions = (): KvError =>
  refused(`the cluster serves raw requests only (API version V1TTL). ${TRANSACTIONS_ADVICE}`)

export const noTtls = (): KvError =>
  refused(
    'this TiKV has no TTLs for raw keys, so the call was not sent. They need a new cluster with storage.enable-ttl = true. If it has storage.api-version = 2, connect with the option apiVersion: "V2"'
  )

export const bothKinds = (used: string, other: string): KvError =>
  refused(
    `this client has used ${used}, so it refuses ${other}: with API version V1 they would damage each other's data. ${TRANSACTIONS_ADVICE}`
  )

/** Regions of V2, and those of transactions, end at encoded keys. */
export const cutAtRawKey = (regionId: number, bound: Uint8Array, isV2: boolean): KvError => {
  const found = `region ${regionId} is cut at the raw key "${printable(bound)}", so the cluster holds raw data of API version V1 or V1TTL`
  const option = isV2 ? ', and this client was told V2. Leave out the options "apiVersion" and "keyspace"' : ""
  return refused(`${found}${option}. ${TRANSACTIONS_ADVICE}`)
}

/** TiKV's refusal names no setting. Source: tikv `storage/errors.rs`, ApiVersionNotMatched. */
export const withVersionAdvice = (text: string): string => {
  const served = /does not match with TiKV storage, .*storage: (V\d)/.exec(text)?.[1]
  return served === undefined ? text : `${text}; connect with the option apiVersion: "${served}"`
}
