/**
 * An embedded store as the endpoint of a backup. It keeps raw and transactional keys apart, as a cluster with API
 * version V2 does.
 */
import type { Clients } from "@reefkv/client"
import type { EmbeddedStore } from "@reefkv/embedded"
import { KEYSPACE_ID_DEFAULT } from "@reefkv/wire"
import { Effect } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { type BackupEndpoint, cannotGoOn } from "./BackupEndpoint.ts"
import { recordsOf } from "./BackupRecords.ts"
import { dataOf } from "./clusterData.ts"
import { regionsOf } from "./clusterEndpoint.ts"
import { trackOwnWrites } from "./ownWrites.ts"
import { raiseTimestamps } from "./raiseTimestamps.ts"
import { answerDeadline } from "./schedulerCalls.ts"

export const embeddedEndpoint = Effect.fnUntraced(function* (clients: Clients, embedded: EmbeddedStore) {
  const { holdHistory, parts } = embedded
  const { isOnlyWriter, txn } = trackOwnWrites(clients.txn, embedded)
  // If the directory has two stores, use the regions of the last store for both kinds of keys. The ranges of raw keys
  // then match no regions, which only makes their files larger.
  const { pd } = parts.at(-1)!
  const keyspace = { id: KEYSPACE_ID_DEFAULT, name: "DEFAULT" }
  // A directory of the first release has a second store, of API version V1TTL, for its raw keys. Only that store has
  // further column families.
  const data = yield* dataOf(
    { apiVersion: "V2", keyspace },
    { raw: clients.raw, txn },
    { hasFamilies: parts.length > 1 }
  )
  const time = { timestamp: data.timestamp, schedulers: parts.map((part) => part.pd), isShared: Effect.succeed(false) }
  const mayHaveGuests = Effect.suspend(() => embedded.mayHaveGuests)
  const endpoint: BackupEndpoint = {
    noun: "database",
    data,
    isOnlyWriter,
    mayHaveLeases: mayHaveGuests,
    checksFence: true,
    isAlone: Effect.map(mayHaveGuests, (mayHave) => !mayHave && embedded.isOwner?.() === true),
    leftOut: Effect.succeed([]),
    raiseTimestamps: (above) => raiseTimestamps(time, above),
    clusterId: pd.clusterId,
    records: recordsOf(pd),
    regions: regionsOf(pd),
    hold: Effect.fnUntraced(function* (timestamp, since) {
      yield* holdHistory
      // Advancing the safe point to 0 only reads it, because it never decreases.
      const safePoint = yield* pd.advanceTxnSafePoint(0n, yield* answerDeadline)
      if (safePoint > timestamp) return yield* new BackupError({ message: cannotGoOn })
      return { hasAllSince: since !== undefined && safePoint <= since, release: () => Effect.void }
    })
  }
  return endpoint
})
