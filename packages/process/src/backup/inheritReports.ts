/** A directory that becomes a node hands the reports of its backups to the cluster, so they cannot end there unnoticed. */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { KvError } from "@reefkv/client"
import { replacesReport } from "@reefkv/wire/internal/backupReport"
import { Effect } from "effect"
import { type SecurityValues, securityLayer } from "../security/security.ts"
import { askReports, sendReport, untilLeaderAnswers } from "./askLeader.ts"

const problem = "the directory has become a node of this cluster, and no writer continues its backup"

const onFiles = <A>(use: () => A) =>
  Effect.try({ try: use, catch: (error) => new KvError({ reason: "refused", message: String(error) }) })

/** It works in the background, because the cluster may have no leader yet. */
export const inheritReports = Effect.fnUntraced(function* (
  directory: string,
  security: SecurityValues,
  address: string
) {
  // The folder is that of `reportFiles.ts` in the package `backup`, which other nodes must not load.
  if (!existsSync(join(directory, "scheduler", "backups"))) return
  const { forgetReport, readReports } = yield* Effect.promise(() => import("@reefkv/backup/internal/reports"))
  const handOver = Effect.gen(function* () {
    for (const report of yield* onFiles(() => readReports(directory))) {
      const isContinued = (yield* askReports([address])).some((known) => replacesReport(known, report))
      if (!isContinued) yield* sendReport([address], { ...report, state: "stopped", problem })
      yield* onFiles(() => forgetReport(directory, report.to))
    }
  })
  yield* untilLeaderAnswers(handOver).pipe(
    Effect.provide(securityLayer(security)),
    Effect.catch(({ message }) => Effect.logError(`the status cannot show the backup of ${directory}: ${message}`)),
    Effect.forkScoped
  )
})
