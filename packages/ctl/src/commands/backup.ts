/** `backup <folder>`, `restore <folder>`. */

import { bytesText, plural } from "@reefkv/backup/internal/data"
import { terminalLine } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { accessOf, archiveFlags } from "../archiveFlags.ts"
import { withCtlErrors } from "../backup/withCtlErrors.ts"
import { CtlError } from "../CtlError.ts"
import { countFlag } from "../flags.ts"
import { backups, openEndpoint } from "../openEndpoint.ts"
import { Progress } from "../Progress.ts"
import { print, root } from "../root.ts"
import { continuousBackup, followFlags, isContinuous } from "./followBackup.ts"

const jobs = countFlag("jobs", 1, 64).pipe(
  Flag.withDescription(
    "The number of regions that are copied at the same time. More jobs are faster, but slow down other clients"
  ),
  Flag.withDefault(4)
)

const progressOf = (label: string): Progress => new Progress(label)

const leftOutLines = (leftOut: ReadonlyArray<string>): string =>
  leftOut.map((text) => `\nLeft out: ${terminalLine(text)}`).join("")

/** Old versions take space until then. */
const keepHoursMax = 24 * 31

export const backup = Command.make(
  "backup",
  {
    folder: Argument.String("folder").pipe(
      Argument.withDescription("A new folder or s3://bucket/prefix, or the place of an interrupted backup")
    ),
    since: Flag.String("since").pipe(
      Flag.withDescription("The place of the previous backup. The new backup stores only the changes since then"),
      Flag.optional
    ),
    keepHours: countFlag("keep-hours", 0, keepHoursMax).pipe(
      Flag.withDescription(
        "Keep old versions in the stores for this many hours. If the next backup runs within that time, it reads only the changes"
      ),
      Flag.withDefault(0)
    ),
    jobs,
    ...followFlags,
    ...archiveFlags
  },
  Effect.fnUntraced(
    function* ({ folder, jobs, keepHours, since, ...flags }) {
      if (isContinuous(flags)) return yield* continuousBackup(folder, flags, Option.isSome(since) || keepHours > 0)
      if (keepHours > 0 && Option.isSome((yield* root).data)) {
        return yield* new CtlError({
          message: "--keep-hours: an embedded database keeps versions by its option historyMs",
          exitCode: 2
        })
      }
      const done = yield* (yield* backups).backUp(openEndpoint(), {
        progressOf,
        folder,
        access: yield* accessOf(flags),
        jobs,
        keepHours,
        since: Option.getOrUndefined(since)
      })
      yield* print(done, () => {
        const what =
          done.since === undefined ? plural(done.items, "key") : `${plural(done.items, "change")} since ${done.since}`
        const raw = done.raw_items > 0 ? "\nRaw keys have no versions: each is as it was when it was read." : ""
        const etcd = done.etcd_items > 0 ? `\nThe backup includes ${plural(done.etcd_items, "key")} of etcd's API.` : ""
        return `${what}, ${bytesText(done.bytes)}, as of ${done.time} in ${folder}${raw}${etcd}${leftOutLines(done.left_out)}`
      })
    },
    Effect.scoped,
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
    { command: "ctl backup s3://bucket/shop --follow", description: "Keep a continuous backup until Ctrl-C" }
  ])
)

export const restore = Command.make(
  "restore",
  {
    folder: Argument.String("folder").pipe(Argument.withDescription("The folder of a backup, or s3://bucket/prefix")),
    progressDir: Flag.String("progress-dir").pipe(
      Flag.withDescription(
        "The directory in which the restore records its progress, so that it can continue after an interruption. The default is the folder of the backup. For a backup in S3, the target records it"
      ),
      Flag.optional
    ),
    jobs,
    ...archiveFlags
  },
  Effect.fnUntraced(
    function* ({ folder, jobs, progressDir, ...flags }) {
      const done = yield* (yield* backups).restore(openEndpoint({ mayCreate: true }), {
        progressOf,
        folder,
        access: yield* accessOf(flags),
        jobs,
        progressDir: Option.getOrUndefined(progressDir)
      })
      yield* print(
        done,
        () => `${plural(done.keys, "key")} restored, read again and found equal${leftOutLines(done.left_out)}`
      )
    },
    Effect.scoped,
    withCtlErrors
  )
).pipe(
  Command.withDescription(
    "Restore a backup into an empty cluster or directory. After an interruption, run it again to continue"
  )
)
