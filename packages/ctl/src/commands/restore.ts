/** `restore <folder>`: restores a manual backup or the archive of a continuous backup. */

import { plural } from "@reefkv/backup"
import { textFlag } from "@reefkv/node"
import { terminalLine } from "@reefkv/wire"
import { Clock, Effect, Option, Result } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { accessOf, archiveFlags } from "../archiveFlags.ts"
import { jobs, leftOutLines, progressOf } from "../backup/copying.ts"
import { followArchive } from "../backup/followArchive.ts"
import { showSteps } from "../backup/showSteps.ts"
import { warningOfSilence } from "../backup/warningOfSilence.ts"
import { withCtlErrors } from "../backup/withCtlErrors.ts"
import { CtlError } from "../CtlError.ts"
import { switchFlag } from "../flags.ts"
import { noteWrite } from "../noteWrite.ts"
import { backups, openEndpoint } from "../openEndpoint.ts"
import { print, root } from "../root.ts"
import { refuseGiven, usageError } from "../unusedFlags.ts"

const momentOf = Effect.fnUntraced(function* (text: string) {
  const parsed = (yield* backups).parseMoment(text, yield* Clock.currentTimeMillis)
  if (Result.isSuccess(parsed)) return parsed.success
  return yield* new CtlError({ message: `--at: ${parsed.failure}`, exitCode: 2 })
})

const giveUp = Effect.gen(function* () {
  const { abandonDirectory, abandonRestore } = yield* backups
  const { data } = yield* root
  const note = "another process is restoring this directory"
  yield* Option.isSome(data)
    ? showSteps((show) => abandonDirectory(data.value, () => show({ step: "wait", done: 0, total: 1, note })))
    : Effect.flatMap(openEndpoint(), abandonRestore)
  yield* print({ abandoned: true }, () => "the restore is given up, and its target is empty")
})

export const restore = Command.make(
  "restore",
  {
    folder: Argument.String("folder").pipe(
      Argument.withDescription("The folder of a manual or a continuous backup, or s3://bucket/prefix"),
      Argument.optional
    ),
    time: textFlag("at").pipe(
      Flag.withDescription(
        'The time to which a continuous backup is restored, such as 2026-03-01T14:30:00Z, "yesterday 15:30" or "10 minutes ago". The default is its newest state'
      ),
      Flag.optional
    ),
    progressDir: textFlag("progress-dir").pipe(
      Flag.withDescription(
        "A directory in which the restore of a manual backup also records its progress. It is only needed to continue a restore that an early release has begun with this flag"
      ),
      Flag.optional
    ),
    follow: switchFlag(
      "follow",
      "Keep applying the log of a continuous backup, and leave the cluster half restored. The same command without this flag catches up and finishes"
    ),
    abandon: switchFlag(
      "abandon",
      "Give an unfinished restore up, and delete all keys of its target. It takes no folder, and refuses a target that is not half restored"
    ),
    previousEnded: switchFlag(
      "previous-ended",
      "Confirm that the process of the unfinished restore has ended, and is not just paused. Needed for raw keys on TiKV, or if an error asks for it"
    ),
    jobs,
    ...archiveFlags
  },
  Effect.fnUntraced(
    function* ({ abandon, folder: given, follow, jobs, progressDir, time, ...flags }) {
      if (abandon) {
        yield* refuseGiven("cannot be used with --abandon", {
          "a folder": given,
          "--at": time,
          "--follow": follow,
          "--progress-dir": progressDir,
          "--key-file": flags.keyFile,
          "--old-key-file": flags.oldKeyFiles.length > 0,
          "--s3-endpoint": flags.s3Endpoint,
          "--s3-region": flags.s3Region
        })
        return yield* giveUp
      }
      if (Option.isNone(given)) return yield* usageError("name the backup to restore: a folder, or s3://bucket/prefix")
      const folder = given.value
      const {
        describeRestored,
        finishFollowing,
        isFollowing,
        openContinuous,
        restore: restoreManual,
        restoreAt,
        restoreDirectory,
        restoreManualDirectory
      } = yield* backups
      const asked = Option.getOrUndefined(time)
      const at = asked === undefined ? undefined : yield* momentOf(asked)
      const access = yield* accessOf(flags)
      const archive = yield* openContinuous(folder, access, at)
      if (archive !== undefined)
        yield* refuseGiven("cannot be used with a continuous backup", { "--progress-dir": progressDir })
      const { data } = yield* root
      if (follow) {
        const refuse = (why: string) => new CtlError({ message: `--follow ${why}`, exitCode: 2 })
        if (at !== undefined) return yield* refuse("takes no --at")
        if (Option.isSome(data)) return yield* refuse("needs a cluster as its target, not --data")
        if (archive === undefined) return yield* refuse(`needs a continuous backup, and ${folder} holds none`)
        return yield* followArchive(archive, jobs)
      }
      if (archive === undefined) {
        const options = { progressOf, folder, access, jobs, progressDir: Option.getOrUndefined(progressDir) }
        const note = "another process is restoring this directory"
        const done = Option.isSome(data)
          ? yield* showSteps((show) =>
              restoreManualDirectory(data.value, options, () => show({ step: "wait", done: 0, total: 1, note }))
            )
          : yield* restoreManual(openEndpoint(), options)
        yield* noteWrite
        const text = `${plural(done.keys, "key")} restored, read again and found equal${leftOutLines(done.left_out)}`
        return yield* print(done, () => text)
      }
      const restored = yield* showSteps(
        Effect.fnUntraced(function* (onProgress) {
          const options = { at, asked, jobs, onProgress }
          if (Option.isSome(data)) return yield* restoreDirectory(archive, data.value, options)
          const target = yield* openEndpoint()
          if (yield* isFollowing(target)) return yield* finishFollowing(archive, target, options)
          return yield* restoreAt(archive, target, options)
        })
      )
      yield* noteWrite
      const { baseTimestamp, changes, damaged, dates, keys, leftOut, notes, timestamp } = restored
      const result = {
        folder,
        keys,
        time: new Date(dates.at).toISOString(),
        timestamp: String(timestamp),
        base_timestamp: String(baseTimestamp),
        complete_until: new Date(dates.completeUntil).toISOString(),
        damaged,
        changes,
        left_out: leftOut,
        notes
      }
      yield* print(result, () => describeRestored(restored).split("\n").map(terminalLine).join("\n"))
    },
    (run, { previousEnded }) =>
      Effect.flatMap(backups, ({ PreviousEnded }) => Effect.provideService(run, PreviousEnded, previousEnded)),
    Effect.scoped,
    warningOfSilence,
    withCtlErrors
  )
).pipe(
  Command.withDescription(
    "Restore a backup into an empty cluster or directory. After an interruption, run it again to continue"
  ),
  Command.withExamples([
    { command: "ctl restore monday", description: "Restore a manual backup into the cluster" },
    {
      command: 'ctl --data restored.db restore s3://bucket/shop --at "10 minutes ago"',
      description: "Restore a continuous backup to a time, into a new directory"
    },
    { command: "ctl restore --abandon", description: "Give an unfinished restore up, and empty the cluster" }
  ])
)
