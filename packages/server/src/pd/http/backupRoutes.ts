/** The reports of continuous backups over HTTP, and their metrics. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import {
  type BackupReport,
  type FolderCheck,
  type FolderSample,
  parseBackupReport,
  parseFolderCheck
} from "@reefkv/wire"
import { Effect } from "effect"
import { type Family, gauge } from "../../monitoring/prometheus.ts"
import { json } from "../../port/HttpServer.ts"
import { jsonBody, type Route, refuse } from "../../port/Routes.ts"

/** Sends all acknowledged writes to the archive. Returns the reason if that fails. */
export type FlushBackup = Effect.Effect<string | undefined>

export interface LeaderBackup {
  readonly flush: FlushBackup
  /** Records in the archive that the cluster has stopped. Returns the reason if it does not. */
  readonly close?: Effect.Effect<string | undefined>
  /** Lets a node compare its backup folder with the leader's. Present only if the archive is a folder. */
  readonly checkFolder?: ((check: FolderCheck) => Effect.Effect<FolderSample | undefined>) | undefined
}

export const backupRoutes = (
  { backups }: SchedulerServiceShape,
  { checkFolder, close, flush }: LeaderBackup
): ReadonlyArray<Route> => {
  const route =
    (method: Route["method"]) =>
    (path: string, handler: Route["handler"]): Route => ({ method, path, handler })
  const [get, put, post, del] = [route("GET"), route("PUT"), route("POST"), route("DELETE")]
  if (backups === undefined) return []
  return [
    /** The state, the lag and the restorable times of each continuous backup. */
    get("/backups", () => Effect.sync(() => json(backups.all()))),
    /** Takes the report of a writer that runs in another process, such as `ctl backup --follow`. */
    put("/backups", (request) =>
      Effect.gen(function* () {
        const report = parseBackupReport(yield* jsonBody(request))
        if (report === undefined) return yield* refuse(400, "the body is not the report of a continuous backup")
        yield* backups.report({ ...report, is_complete: undefined })
        return json("The report is saved.")
      })
    ),
    /** Removes the backup with the archive `to` from the status. With `stopped`, running writers stay. */
    del("/backups", ({ query }) =>
      Effect.as(
        backups.forget(query.get("to") ?? "", { onlyStopped: query.has("stopped") }),
        json("The backup is forgotten.")
      )
    ),
    /** Lets a stopping node record the cluster's close in the archive. The status is 409 if a store still takes writes. */
    post("/backups/close", () =>
      Effect.gen(function* () {
        const why = yield* close ?? Effect.succeed("this scheduler runs no backup")
        return why === undefined ? json("The close is recorded.") : yield* refuse(409, why)
      })
    ),
    /** Lets a node compare its folder `backup.to` with the leader's. */
    post("/backups/folder", (request) =>
      Effect.gen(function* () {
        const check = parseFolderCheck(yield* jsonBody(request))
        if (check === undefined) return yield* refuse(400, "the body is not a check of the backup's folder")
        return json((yield* checkFolder?.(check) ?? Effect.undefined) ?? null)
      })
    ),
    /**
     * Answers when the archive of `backup.to` has all acknowledged writes, or with status 504 and the reason.
     * If `to` names another archive, the status is 409.
     */
    post("/backups/flush", ({ query }) =>
      Effect.gen(function* () {
        const why = yield* flush
        if (why !== undefined) return yield* refuse(504, why)
        const own = backups.all().find(({ source }) => source === "option")?.to
        if (own === undefined || own === (query.get("to") ?? own)) return json("The archive is current.")
        return yield* refuse(409, `the leader of the schedulers writes the backup to ${own}`)
      })
    )
  ]
}

export const backupMetrics = (reports: ReadonlyArray<BackupReport>): ReadonlyArray<Family> => {
  // Prometheus refuses two series with equal labels. If several archives have the same path, report only the archive
  // with the largest lag.
  const byName = new Map<string, BackupReport>()
  for (const one of reports) if (one.lag_ms >= (byName.get(one.to)?.lag_ms ?? 0)) byName.set(one.to, one)
  const seconds = (msOf: (report: BackupReport) => number | undefined) =>
    [...byName.values()].flatMap((report) => {
      const ms = msOf(report)
      return ms === undefined ? [] : [{ labels: { archive: report.to }, value: ms / 1_000 }]
    })
  return [
    gauge(
      "reefkv_backup_lag_seconds",
      "How far the archive of a continuous backup is behind the cluster. It also grows while no writer runs.",
      seconds(({ lag_ms }) => lag_ms)
    ),
    gauge(
      "reefkv_backup_restorable_from_seconds",
      "The Unix time from which every moment can be restored, up to the newest one.",
      seconds(({ restorable }) => restorable.at(-1)?.from_ms)
    ),
    gauge(
      "reefkv_backup_restorable_until_seconds",
      "The Unix time of the newest moment that can be restored.",
      seconds(({ restorable }) => restorable.at(-1)?.until_ms)
    )
  ]
}
