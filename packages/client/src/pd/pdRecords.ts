/**
 * Emulates ReefKV's scheduler method `UpdateBackupState` on TiKV's PD. The backup records are stored as keys in the
 * etcd that PD serves on the same port. A backup's hold on old versions becomes a service safe point (pd
 * `server/gc_service.go`).
 */
import { etcdserverpb, type Method, pdpb, prefixEnd, services } from "@reefkv/wire"
import { Effect } from "effect"
import { toBytes, toText } from "../contract/Bytes.ts"
import { KvError } from "../contract/KvError.ts"
import type { Servers } from "../contract/Servers.ts"
import { learnAbility } from "../servers/abilities.ts"
import type { PdClient } from "./PdClient.ts"

export const pdRecordsPrefix = "/reefkv/backup/"
const keyOf = (name: string): Uint8Array => toBytes(pdRecordsPrefix + name)

/**
 * Calls a method of etcd's API. `pd.call` fills in a header, which is harmless because etcd's requests have no such
 * field and the encoder ignores it.
 */
export const callEtcdUntil = <Request extends object, Response>(
  pd: PdClient,
  method: Method<Request, Response>,
  request: Request,
  deadlineMs: number
): Effect.Effect<Response, KvError> =>
  pd.call(method as unknown as Method<{ header: undefined }, Response>, { ...request, header: undefined }, deadlineMs)

const { Compare, Compare_CompareTarget, DeleteRangeRequest, PutRequest, RangeRequest, TxnRequest } = etcdserverpb

/**
 * Builds the comparison for a conditional update. An absent record is tested by its version 0, because etcd fails every
 * value comparison on an absent key.
 */
const conditionOf = ({ name, text }: pdpb.BackupRecord) =>
  Compare.create({
    key: keyOf(name),
    target: text === "" ? Compare_CompareTarget.VERSION : Compare_CompareTarget.VALUE,
    targetUnion: text === "" ? { case: "version", value: 0n } : { case: "value", value: toBytes(text) }
  })

export const updatePdRecords = Effect.fnUntraced(function* (
  pd: PdClient,
  { hold, listPrefixes, onlyIf, put, remove }: pdpb.UpdateBackupStateRequest,
  deadlineMs: number
) {
  const success: Array<etcdserverpb.RequestOp> = []
  for (const name of remove) {
    success.push({ request: { case: "requestDeleteRange", value: DeleteRangeRequest.create({ key: keyOf(name) }) } })
  }
  for (const { name, text } of put) {
    const value = PutRequest.create({ key: keyOf(name), value: toBytes(text) })
    success.push({ request: { case: "requestPut", value } })
  }
  if (success.length > 0) {
    const request = TxnRequest.create({ compare: onlyIf ? [conditionOf(onlyIf)] : [], success })
    yield* callEtcdUntil(pd, services.KV.methods.Txn, request, deadlineMs)
  }
  if (hold !== undefined) {
    const serviceId = toBytes(`reefkv-backup-log-${hold.id}`)
    const request = pdpb.UpdateServiceGCSafePointRequest.create({ serviceId, ttl: hold.ttlSeconds, safePoint: hold.ts })
    const { header } = yield* pd.call(services.PD.methods.UpdateServiceGCSafePoint, request, deadlineMs)
    if (header?.error) return yield* new KvError({ reason: "refused", message: `PD: ${header.error.message}` })
  }
  const records: Array<pdpb.BackupRecord> = []
  for (const key of listPrefixes.map(keyOf)) {
    const request = RangeRequest.create({ key, rangeEnd: prefixEnd(key) })
    for (const found of (yield* callEtcdUntil(pd, services.KV.methods.Range, request, deadlineMs)).kvs) {
      records.push({ name: toText(found.key).slice(pdRecordsPrefix.length), text: toText(found.value) })
    }
  }
  return records
})

/** Wraps `pd` so that methods that only ReefKV's scheduler has are never sent to TiKV's PD. */
export const forServers = (pd: PdClient, servers: Servers): PdClient => {
  const byKind = <A>(deadlineMs: number, own: () => Effect.Effect<A, KvError>, other: Effect.Effect<A, KvError>) =>
    Effect.flatMap(learnAbility({ pd: { servers } }, "schedulerExtensions", deadlineMs), (isServed) =>
      isServed ? own() : other
    )
  return {
    ...pd,
    servers,
    // PD cannot raise its timestamps. Its `admin/reset-ts` is no substitute, because PD's time would then stand still
    // until its clock catches up, and no TTL or lock would expire meanwhile.
    raiseTimestamps: (above, deadlineMs) =>
      byKind(deadlineMs, () => pd.raiseTimestamps(above, deadlineMs), Effect.succeed(false)),
    call: (method, request, deadlineMs) => {
      if (method.path !== services.PD.methods.UpdateBackupState.path) return pd.call(method, request, deadlineMs)
      const inEtcd = updatePdRecords(pd, request as unknown as pdpb.UpdateBackupStateRequest, deadlineMs)
      const answer = Effect.map(inEtcd, (records) => method.response.create({ records } as never))
      return byKind(deadlineMs, () => pd.call(method, request, deadlineMs), answer)
    }
  }
}
