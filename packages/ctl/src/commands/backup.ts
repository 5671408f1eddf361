/** `backup <folder>`. */

import { bytesText, plural } from "@reefkv/backup"
import { keepFromOthers } from "@reefkv/base"
import { textFlag } from "@reefkv/node"
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { accessOf, archiveFlags } from "../archiveFlags.ts"
import { jobs, leftOutLines, progressOf } from "../backup/copying.ts"
import { warningOfSilence } from "../backup/warningOfSilence.ts"
import { withCtlErrors } from "../backup/withCtlErrors.ts"
import { CtlError } from "../CtlError.ts"
import { countFlag } from "../flags.ts"
import { backups, openEndpoint } from "../openEndpoint.ts"
import { print, root } from "../root.ts"
import { refuseGiven } from "../unusedFlags.ts"
import { declareDead } from "./declareDead.ts"
import { continuousBackup, followFlags, isContinuous } from "./followBackup.ts"
import { verifyBackup } from "./verifyBackup.ts"

/** `--keep-hours` is limited, because the old versions use disk space for that whole time. */
const keepHoursMax = 24 * 31

export const backup = Command.make(
  "backup",
  {
    folder: Argument.String("folder").pipe(
      Argument.withDescription("A new folder or s3://bucket/prefix, or the location of an interrupted backup")
    ),
    // `verify` is parsed as an argument instead of a subcommand, because `ctl backup verify` alone writes a backup into
    // a folder named "verify".
    verified: Argument.String("archive").pipe(
      Argument.withDescription(
        "After the word verify: a backup to read through and check. After declare-dead: the archive of a lost database"
      ),
      Argument.optional
    ),
    since: textFlag("since").pipe(
      Flag.withDescription("The location of the previous backup. The new backup stores only the changes since then"),
      Flag.optional
    ),
    keepHours: countFlag("keep-hours", 0, keepHoursMax).pipe(
      Flag.withDescription(
        "Keep old versions in the stores for this many hours. If the next backup runs within that time, it reads only the changes"
      ),
      Flag.withDefault(0)
    ),
    database: textFlag("database").pipe(
      Flag.withDescription("With declare-dead: the id of the lost database, from the error archive-in-use"),
      Flag.optional
    ),
    jobs,
    ...followFlags,
    ...archiveFlags
  },
  Effect.fnUntraced(
    function* ({ database, folder, jobs, keepHours, since, verified, ...flags }) {
      // A backup in a folder can build on one in a bucket, so `--since` and `verify` may need these flags.
      if (Option.isNone(verified) && Option.isNone(since) && !/^\s*s3:/i.test(folder)) {
        yield* refuseGiven("is for s3://, and cannot be used with a folder", {
          "--s3-endpoint": flags.s3Endpoint,
          "--s3-region": flags.s3Region
        })
      }
      const isDeclaration = folder === "declare-dead"
      if (!isDeclaration) yield* refuseGiven("is only for backup declare-dead", { "--database": database })
      else if (Option.isNone(verified) || Option.isNone(database)) {
        return yield* new CtlError({
          message: "copy the whole command from the error: ctl backup declare-dead ARCHIVE --database ID",
          exitCode: 2
        })
      }
      if (Option.isSome(verified)) {
        yield* refuseGiven(`cannot be used with backup ${isDeclaration ? folder : "verify"}`, {
          "--follow": flags.follow,
          "--forget": flags.forget,
          "--interval": flags.interval,
          "--keep": flags.keep,
          "--keep-hours": keepHours > 0,
          "--machine": flags.machine,
          "--since": since
        })
        if (Option.isSome(database)) return yield* declareDead(verified.value, database.value, yield* accessOf(flags))
        if (folder === "verify") return yield* verifyBackup(verified.value, yield* accessOf(flags))
        return yield* new CtlError({
          message: "backup takes one folder. To check a backup, run: ctl backup verify ARCHIVE",
          exitCode: 2
        })
      }
      // A backup holds all data, so a folder that is open to all users must not make it readable for them.
      yield* Effect.acquireRelease(
        Effect.sync(() => keepFromOthers(folder)),
        (end) => Effect.sync(() => end?.())
      )
      if (isContinuous(flags)) return yield* continuousBackup(folder, flags, Option.isSome(since) || keepHours > 0)
      if (keepHours > 0 && Option.isSome((yield* root).data)) {
        return yield* new CtlError({
          message: "--keep-hours: an embedded database keeps versions according to its historyMs option",
          exitCode: 2
        })
      }
      const done = yield* (yield* backups).backUp(openEndpoint(), {
        progressOf,
        folder,
        access: yield* accessOf(flags),
        isKeyspaceNamed: Option.isSome((yield* root).keyspace),
        jobs,
        keepHours,
        since: Option.getOrUndefined(since)
      })
      yield* print(done, () => {
        const what =
          done.since === undefined ? plural(done.items, "key") : `${plural(done.items, "change")} since ${done.since}`
        const raw = done.raw_items > 0 ? "\nRaw keys have no versions: each is as it was when it was read." : ""
        const etcd = done.etcd_items > 0 ? `\nThe backup includes ${plural(done.etcd_items, "key")} of etcd's API.` : ""
        return `${what}, ${bytesText(done.bytes)}, as of ${done.time} in ${done.folder}${raw}${etcd}${leftOutLines(done.left_out)}`
      })
    },
    Effect.scoped,
    warningOfSilence,
    withCtlErrors
  )
).pipe(
  Command.withDescription(
    "Back up all data at one timestamp while the cluster keeps serving. After an interruption, run it again to continue"
  ),
  Command.withExamples([
    { command: "ctl backup monday", description: "Back up all data" },
    {
      command: "ctl backup tuesday --since monday",
      description: "Back up only the changes. A restore needs both folders"
    },
    { command: "ctl backup s3://bucket/monday --key-file backup.key", description: "Back up to S3, encrypted" },
    {
      command: "ctl backup verify s3://bucket/shop",
      description: "Check a backup, and show the times that it can restore"
    },
    {
      command: "ctl backup declare-dead s3://bucket/shop --database 7301-42",
      description: "Let an automatic restore replace a database that is lost"
    },
    { command: "ctl backup s3://bucket/shop --follow", description: "Keep a continuous backup until Ctrl-C" }
  ])
)
