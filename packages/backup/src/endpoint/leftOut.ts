/** Describes the data of a cluster that its backup does not contain. */
import type { KvError } from "@reefkv/client"
import { isUnimplemented, type PdClient } from "@reefkv/client"
import { KEYSPACE_ID_DEFAULT, keyspacepb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { plural } from "../common/units.ts"
import type { ClusterData, KeyForm } from "./clusterData.ts"
import { hasEtcdKeys } from "./etcdData.ts"
import { answerDeadline } from "./schedulerCalls.ts"

const keyspacesPerCall = 1_000
const namesShownMax = 20

/** Returns the names of the keyspaces that may have data, except the keyspace that is being backed up or restored. */
export const otherKeyspaces = Effect.fnUntraced(function* (
  pd: PdClient,
  { keyspace: own }: KeyForm
): Effect.fn.Return<ReadonlyArray<string>, BackupError | KvError> {
  const names: Array<string> = []
  if (own === undefined) return names
  for (let startId = 0; ;) {
    const request = keyspacepb.GetAllKeyspacesRequest.create({
      startKeyspace: { case: "startId", value: startId },
      limit: keyspacesPerCall
    })
    const { header, keyspaces } = yield* pd
      .call(services.Keyspace.methods.GetAllKeyspaces, request, yield* answerDeadline)
      .pipe(Effect.catchIf(isUnimplemented, () => Effect.succeed(keyspacepb.GetAllKeyspacesResponse.create())))
    const refusal = header?.error?.message ?? ""
    if (refusal !== "")
      return yield* new BackupError({ message: `the scheduler did not list its keyspaces: ${refusal}` })
    for (const { keyspace, name, state } of keyspaces) {
      if (name !== own.name && state !== keyspacepb.KeyspaceState.TOMBSTONE) names.push(name)
      startId = 1 + (keyspace?.case === "id" ? keyspace.value : startId)
    }
    if (keyspaces.length < keyspacesPerCall) return names
  }
})

/**
 * True for the default keyspace, and for a cluster without keyspaces. Only such a backup includes etcd's keys, because
 * they belong to the whole cluster.
 */
export const isWholeCluster = ({ keyspace }: KeyForm): boolean =>
  (keyspace?.id ?? KEYSPACE_ID_DEFAULT) === KEYSPACE_ID_DEFAULT

export const leftOutOfCluster = Effect.fnUntraced(function* (pd: PdClient, { form, kinds }: ClusterData) {
  const leftOut: Array<string> = []
  const others = yield* otherKeyspaces(pd, form)
  if (others.length > 0) {
    const names = others.slice(0, namesShownMax).join(", ") + (others.length > namesShownMax ? ", …" : "")
    leftOut.push(`${plural(others.length, "other keyspace")} (${names}). Back up each with --keyspace.`)
  }
  if (!isWholeCluster(form)) {
    leftOut.push("the keys of etcd's API and the resource groups. The backup of the keyspace DEFAULT has them.")
  }
  // Detect TiDB by the etcd keys in which it keeps the version of its schema.
  if (form.apiVersion === "V2" && (yield* hasEtcdKeys(pd, "/tidb/ddl/"))) {
    leftOut.push("the tables of TiDB, which are in no keyspace.")
  }
  if (form.apiVersion === "V1" && kinds.some(({ kind }) => kind === "txn")) {
    leftOut.push("any raw keys among the transactional ones, because API version v1 does not keep them apart.")
  }
  leftOut.push("the cluster's settings, labels and placement rules. `ctl config` shows the settings.")
  return leftOut
})
