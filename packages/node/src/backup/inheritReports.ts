/**
 * When an embedded directory becomes a node, passes the reports of its backups to the cluster. The cluster's status
 * then shows if such a backup is not continued.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { KvError } from "@reefkv/client"
import { replacesReport } from "@reefkv/wire"
import { Effect } from "effect"
import { type SecurityValues, securityLayer } from "../security/security.ts"
import { askReports, sendReport, untilLeaderAnswers } from "./askLeader.ts"

const problem = "the directory has become a node of this cluster, and no writer continues its backup"

const onFiles = <A>(use: () => A) =>
  Effect.try({ try: use, catch: (error) => new KvError({ reason: "refused", message: String(error) }) })

/**
 * Sends the directory's reports to the cluster, and deletes their files. It works in the background, because the
 * cluster may have no leader yet.
 */
export const inheritReports = Effect.fnUntraced(function* (
  directory: string,
  security: SecurityValues,
  address: string
) {
  // Check for the folder of `reportFiles.ts` directly, so that a node without reports does not load the package
  // `backup`.
  if (!existsSync(join(directory, "scheduler", "backups"))) return
  const { forgetReport, readReports } = yield* Effect.promise(() => import("@reefkv/backup/reports"))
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
