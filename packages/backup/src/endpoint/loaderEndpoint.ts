/**
 * The target of a restore that bulk-loads the engine of a new directory. No program can use the database yet, and the
 * restore never reads from it.
 */
import type { Loader } from "@reefkv/embedded/tools"
import { KEYSPACE_ID_DEFAULT } from "@reefkv/wire"
import { Effect } from "effect"
import { Kind } from "../common/Kind.ts"
import type { BackupEndpoint } from "./BackupEndpoint.ts"
import { recordsBy } from "./BackupRecords.ts"
import type { KindData } from "./clusterData.ts"

const unreadable = Effect.die("a database cannot be read while its engine is loaded")

export const loaderEndpoint = (loader: Loader): BackupEndpoint => {
  const { clusterId, nowSeconds, raiseTimestamps, timestamp } = loader
  const kinds = Kind.literals.map(
    (kind): KindData => ({ kind, pages: () => unreadable, write: (items) => loader.write(kind, items, true) })
  )
  return {
    noun: "database",
    loader,
    clusterId,
    raiseTimestamps,
    records: recordsBy(loader.updateBackupState),
    data: {
      form: { apiVersion: "V2", keyspace: { id: KEYSPACE_ID_DEFAULT, name: "DEFAULT" } },
      kinds,
      kindsFor: (wanted) => kinds.filter(({ kind }) => wanted.includes(kind)),
      families: [],
      timestamp,
      nowSeconds,
      heldTimestamp: () => unreadable,
      openCommitFeed: undefined
    },
    leftOut: unreadable,
    regions: unreadable,
    hold: () => unreadable
  }
}
