/** The errors for calls that do not fit the cluster's API version. Each names the setting that fixes the problem. */
import { printable, TRANSACTIONS_ADVICE, tikvVersionIn } from "@reefkv/wire"
import { KvError } from "../contract/KvError.ts"
import type { ServerKind } from "../contract/Servers.ts"

const refused = (message: string): KvError => new KvError({ reason: "refused", message })

const v2Option = 'connect with the option apiVersion: "V2"'
const tikvAdvice = `For transactions beside raw keys, TiKV needs a new cluster with storage.api-version = 2 and storage.enable-ttl = true; then ${v2Option}`
const adviceFor = (kind: ServerKind | undefined): string => (kind?.name === "TiKV" ? tikvAdvice : TRANSACTIONS_ADVICE)

export const noTransactions = (kind: ServerKind | undefined): KvError =>
  refused(`the cluster serves raw requests only (API version V1TTL). ${adviceFor(kind)}`)

const v1Advice = 'connect with the option apiVersion: "V1". V2 and keyspaces need a TiKV with storage.api-version = 2'

export const noV2 = (): KvError =>
  refused(`this TiKV has storage.api-version = 1, so the call was not sent; ${v1Advice}`)

export const onlyV2 = (): KvError =>
  refused(`this TiKV has storage.api-version = 2, so the call was not sent; ${v2Option}`)

export const noTtls = (): KvError =>
  refused(
    `this TiKV has no TTLs for raw keys, so the call was not sent. They need a new cluster with storage.enable-ttl = true. ${tikvAdvice}`
  )

export const noFamilyWrites = (cf: string): string =>
  `a raw write in the column family "${cf}" can crash a TiKV store, so the call was not sent. Leave out the option columnFamily`

export const noWritesBesideWatch = `this client has used a watch, and with API version V1 a raw write then crashes a TiKV store, so the call was not sent. A watch reports only the writes of transactions. ${tikvAdvice}`

export const bothKinds = (used: string, other: string, kind: ServerKind | undefined): KvError =>
  refused(
    `this client has used ${used}, so it refuses ${other}: with API version V1 they would damage each other's data. ${adviceFor(kind)}`
  )

/**
 * Creates the error for a region bound that is a raw key. Regions for V2 and for transactions always have memcomparable
 * bounds.
 */
export const cutAtRawKey = (
  regionId: number,
  bound: Uint8Array,
  isV2: boolean,
  kind: ServerKind | undefined
): KvError => {
  const found = `region ${regionId} is split at the raw key "${printable(bound)}", so the cluster holds raw data of API version V1 or V1TTL`
  const option = isV2 ? ', and this client was told V2. Leave out the options "apiVersion" and "keyspace"' : ""
  return refused(`${found}${option}. ${adviceFor(kind)}`)
}

/** Adds advice to TiKV's error for a wrong API version, which names no setting. Source: tikv `storage/errors.rs`. */
export const withVersionAdvice = (text: string): string => {
  const served = tikvVersionIn(text)
  if (served === undefined) return text
  return `${text}; ${served === "V2" ? v2Option : v1Advice}`
}
