/**
 * Implements `db.flushBackup()` for TiKV's PD, which does not run backups itself, and for keyspaces other than
 * `DEFAULT`. The caller stores a record with a
 * unique name, and waits until `ctl backup --follow` has removed it. That command removes only the records that it
 * listed before it began a successful flush. Its archive therefore has every commit that preceded the call.
 */

import type { PdClient } from "@reefkv/client"
import { KvError } from "@reefkv/client"
import { type BackupReport, omittedKeyspace, reportsOfKeyspace } from "@reefkv/wire"
import { Effect } from "effect"
import type { BackupRecords } from "./BackupRecords.ts"
import { answerDeadline } from "./schedulerCalls.ts"

const answerCheckMs = 100
/** The timeout of a flush, as the documentation of `db.flushBackup` states it. */
const waitMsMax = 8_000
/** The maximum number of records that are removed at once, which is etcd's limit of operations per transaction. */
const removalsMax = 128

/**
 * Returns the prefix of a keyspace's flush requests. Each backup covers only one keyspace, so it must not answer the
 * requests of other keyspaces.
 */
const prefixOf = (keyspace = "DEFAULT"): string => `flush/${keyspace}/`

const refused = (cause: string) => new KvError({ reason: "refused", message: `flushBackup: ${cause}` })

export const requestFlush = Effect.fnUntraced(function* (
  pd: PdClient,
  {
    all,
    records
  }: { readonly all: Effect.Effect<ReadonlyArray<BackupReport>, KvError>; readonly records: BackupRecords },
  keyspace?: string
) {
  const reports = yield* all
  if (reports.length === 0) return yield* refused("the cluster has no continuous backup: run `ctl backup --follow`")
  if (reportsOfKeyspace(reports, keyspace).length === 0) {
    const { advice, text } = omittedKeyspace(keyspace)
    return yield* refused(`${text}. ${advice}`)
  }
  const name = prefixOf(keyspace) + (yield* Effect.flatMap(answerDeadline, pd.timestamp))
  yield* records.set(name, "requested")
  const answered = Effect.gen(function* () {
    while ((yield* records.get(name)) !== undefined) yield* Effect.sleep(answerCheckMs)
  })
  const giveUp = Effect.fnUntraced(function* () {
    yield* records.set(name, undefined)
    const problem = reportsOfKeyspace(yield* all, keyspace).find((report) => report.problem !== undefined)?.problem
    const cause = problem ?? "`ctl backup --follow` is behind"
    return yield* refused(`the changes were not sent within ${waitMsMax / 1_000} s: ${cause}`)
  })
  return yield* Effect.timeoutOrElse(answered, { duration: waitMsMax, orElse: giveUp })
})

/**
 * Runs `flush` if any requests are waiting, and removes them if it succeeds. A failed `flush` returns its reason, which
 * the backup's status report also shows.
 */
export const answerFlushes = Effect.fnUntraced(function* (
  records: BackupRecords,
  flush: Effect.Effect<string | undefined>,
  keyspace?: string
) {
  const names = (yield* records.list(prefixOf(keyspace))).map(({ name }) => name)
  if (names.length === 0 || (yield* flush) !== undefined) return
  while (names.length > 0) yield* records.update({ remove: names.splice(0, removalsMax) })
})
