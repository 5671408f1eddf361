/**
 * Reads the start timestamp of the oldest running transaction of all TiDB servers. Each server writes its oldest start
 * timestamp, as decimal text, to the leased key `/tidb/server/minstartts/<server>`. 0 means that the server has no
 * running transaction. Source: PD `pkg/storage/endpoint/gc_states.go`, CompatibleLoadTiDBMinStartTS.
 */

import { Effect } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { EtcdService } from "../etcd/EtcdService.ts"
import { prefixRequest } from "../etcd/KeyRange.ts"
import type { ReportedStart } from "./GcState.ts"

const fromText = new TextDecoder()

/**
 * Returns an effect that finds the oldest start timestamp. It fails if a value is not a timestamp, because that server
 * may then have a transaction of any age.
 */
export const makeOldestStart = (
  etcd: EtcdService,
  keyspacePrefix: string
): Effect.Effect<ReportedStart | undefined, SchedulerError> =>
  Effect.gen(function* () {
    const prefix = `${keyspacePrefix}/tidb/server/minstartts/`
    const { kvs } = yield* Effect.catchTag(etcd.range(prefixRequest(prefix)), "EtcdRefusal", Effect.die)
    let oldest: ReportedStart | undefined
    for (const { key, value } of kvs) {
      const text = fromText.decode(value)
      if (!/^\d{1,20}$/.test(text)) {
        return yield* schedulerError("refused", `the etcd key ${fromText.decode(key)} has ${text}, not a timestamp`)
      }
      const startTs = BigInt(text)
      if (startTs > 0n && (oldest === undefined || startTs < oldest.startTs)) {
        oldest = { server: fromText.decode(key).slice(prefix.length), startTs }
      }
    }
    return oldest
  })
