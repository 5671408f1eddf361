/**
 * `versions <key>`: shows the lock and the versions of a transactional key. It reads them from the region's leader, or
 * from the files of a stopped store.
 */

import { makeGrpcChannel } from "@reefkv/rpc"
import { describeStoredKey } from "@reefkv/storage"
import { KEYSPACE_ID_NONE, kvrpcpb, makeKeyCodec, metapb, physicalMsOf, regionContains, services } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { keyArgument } from "../flags.ts"
import { bytesJson, showBytes } from "../keys.ts"
import { dataDir, readStopped } from "../raft/stopped.ts"
import { pdApi, print, root } from "../root.ts"
import { table } from "../table.ts"
import { codecOf, keyForm } from "../txnKeys.ts"

const ANSWER_MS = 10_000
/** Longer values are truncated in the table. `--json` prints them in full. */
const VALUE_CHARS = 40

const { APIVersion, Context, MvccGetByKeyRequest, Op } = kvrpcpb

const opNames: Readonly<Record<number, string>> = {
  [Op.Put]: "put",
  [Op.Del]: "delete",
  [Op.Lock]: "lock only",
  [Op.Rollback]: "rollback",
  [Op.PessimisticLock]: "for update",
  [Op.SharedLock]: "shared lock"
}
const opName = (op: kvrpcpb.Op): string => opNames[op] ?? `operation ${op}`
const timeOf = (ts: bigint): string => new Date(physicalMsOf(ts)).toISOString()
const cut = (text: string): string => (text.length > VALUE_CHARS ? `${text.slice(0, VALUE_CHARS)}…` : text)

const infoOf = Effect.fnUntraced(function* (key: Uint8Array) {
  const api = yield* pdApi
  const form = yield* keyForm
  const codec = codecOf(form, "txn")
  const region = yield* api.regionOf(codec.encodeRegionKey(key))
  const { leader } = region ?? {}
  if (region === null || leader?.id === undefined || leader.store_id === undefined) {
    return yield* new CtlError({ message: `the region of ${showBytes(key)} has no leader; see ctl status` })
  }
  const { store } = yield* api.store(leader.store_id)
  const channel = yield* makeGrpcChannel(store.address)
  const request = MvccGetByKeyRequest.create({
    key: codec.encodeKey(key),
    context: Context.create({
      regionId: region.id,
      regionEpoch: metapb.RegionEpoch.create({
        confVer: region.epoch.conf_ver ?? 0,
        version: region.epoch.version ?? 0
      }),
      peer: metapb.Peer.create({ id: leader.id, storeId: leader.store_id }),
      apiVersion: form.keyspace === undefined ? APIVersion.V1 : APIVersion.V2,
      keyspace: { case: "keyspaceId", value: form.keyspace?.id ?? KEYSPACE_ID_NONE }
    })
  })
  const answer = yield* channel
    .unary(services.Tikv.methods.MvccGetByKey, request, { timeoutMs: ANSWER_MS })
    .pipe(
      Effect.mapError(({ message }) => new CtlError({ message: `${store.address}: ${message}`, reason: "unavailable" }))
    )
  const refusal = answer.regionError?.message ?? answer.error
  if (refusal !== "") return yield* new CtlError({ message: `store ${store.id} refused: ${refusal}; try again` })
  return answer.info ?? kvrpcpb.MvccInfo.create()
})

/** The most bytes of a key's versions that are read from a stopped store. */
const STORED_BYTES_MAX = 64 * 1024 * 1024

/**
 * Reads the versions from a stopped store. `--keyspace` must be a numeric id here, because only the scheduler knows the
 * keyspace names.
 */
const storedInfoOf = Effect.fnUntraced(function* (directory: string, key: Uint8Array) {
  const { keyspace } = yield* root
  const keyspaceId = Number(Option.getOrElse(keyspace, () => "0"))
  if (!Number.isInteger(keyspaceId)) {
    return yield* new CtlError({ message: "with --data-dir, --keyspace is the number of the keyspace" })
  }
  const info = yield* readStopped(directory, ({ engine, ident, regions }) => {
    const codec = makeKeyCodec(ident.apiVersion, "txn", ident.apiVersion === "V2" ? keyspaceId : undefined)
    const bound = codec.encodeRegionKey(key)
    if (!regions.some(({ region }) => regionContains(region, bound))) {
      throw new CtlError({ message: `${directory}: the store has no replica of the region of ${showBytes(key)}` })
    }
    return describeStoredKey(engine.latest, codec.encodeKey(key), STORED_BYTES_MAX)
  })
  return info ?? (yield* new CtlError({ message: `the versions have more than ${STORED_BYTES_MAX} bytes` }))
})

export const versions = Command.make(
  "versions",
  { key: keyArgument, dataDir },
  Effect.fnUntraced(function* ({ dataDir, key }) {
    const { lock, values, writes } = yield* Option.isSome(dataDir) ? storedInfoOf(dataDir.value, key) : infoOf(key)
    const valueOf = (write: kvrpcpb.MvccWrite): Uint8Array | undefined =>
      write.type !== Op.Put
        ? undefined
        : write.shortValue.length > 0
          ? write.shortValue
          : values.find(({ startTs }) => startTs === write.startTs)?.value
    const json = {
      ...bytesJson("key", key),
      lock:
        lock === undefined
          ? null
          : {
              type: opName(lock.type),
              start_ts: String(lock.startTs),
              ttl_ms: lock.ttl,
              ...bytesJson("primary", lock.primary)
            },
      versions: writes.map((write) => {
        const value = valueOf(write)
        return {
          type: opName(write.type),
          start_ts: String(write.startTs),
          commit_ts: String(write.commitTs),
          ...(value === undefined ? {} : bytesJson("value", value))
        }
      })
    }
    yield* print(json, () => {
      const rows = writes.map((write) => {
        const value = valueOf(write)
        return [
          timeOf(write.commitTs),
          opName(write.type),
          String(write.startTs),
          String(write.commitTs),
          value === undefined ? "" : cut(showBytes(value))
        ]
      })
      const locked =
        lock === undefined
          ? "not locked"
          : `locked (${opName(lock.type)}) by transaction ${lock.startTs} since ${timeOf(lock.startTs)}, primary key ${showBytes(lock.primary)}`
      return rows.length === 0
        ? `${locked}; no versions`
        : `${locked}\n${table(["COMMITTED", "TYPE", "START TS", "COMMIT TS", "VALUE"], rows)}`
    })
  }, Effect.scoped)
).pipe(Command.withAlias("mvcc"), Command.withDescription("Show the lock and all versions of a transactional key"))
