/** The steps that the option `durable` adds to `open`. */

import type { EmbeddedStore } from "@reefkv/embedded"
import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { checkConditions } from "../archive/checkConditions.ts"
import { BackupError } from "../common/BackupError.ts"
import { answerDeadline } from "../endpoint/schedulerCalls.ts"
import { hasPrefix } from "../writer/losses.ts"
import { refuseUnsafe } from "./checkServer.ts"
import type { DirectoryBackup } from "./keepDirectoryBackup.ts"

const checkEveryMs = 10
const askEveryMs = 100
/**
 * How often the directory's owner is asked for its status. An owner that has just opened the directory cannot answer
 * until its writer has started.
 */
const asksMax = 50
const overlapCheckMsMax = 20_000

/** Fails if the archive is unreachable, or if its server cannot keep two writers apart. */
export const checkDurableArchive = Effect.fnUntraced(function* (archive: Archive) {
  const { overlapCheck } = archive
  if (overlapCheck === undefined) return yield* checkConditions(archive)
  // If the listing fails, assume that there is a log. The writer then reports the failure, and checks a new archive
  // itself.
  const mayHaveLog = Effect.orElseSucceed(hasPrefix(archive, "log/"), () => true)
  const [, hasLog] = yield* Effect.all([checkConditions(archive), mayHaveLog], { concurrency: 2 })
  if (!hasLog) return yield* overlapCheck.checkNew(overlapCheckMsMax)
  yield* Effect.timeoutOption(overlapCheck.checkExisting, overlapCheckMsMax)
  yield* refuseUnsafe(overlapCheck)
})

/**
 * Fails if the directory is already open without the option `durable`, or with another archive. That earlier `open`
 * controls the store's commits, and would not wait for this archive.
 */
export const checkDurableOwner = Effect.fnUntraced(function* (embedded: EmbeddedStore, archive: Archive) {
  const refuse = (how: string) =>
    new BackupError({ message: `the directory is already open ${how}. Give the same option backup to each open` })
  for (let asks = 0; asks < asksMax; asks++) {
    const asking = embedded.parts.at(-1)?.pd.askBackupWriter?.("status", yield* answerDeadline)
    const answer = asking && (yield* asking)
    if (typeof answer === "object") {
      if (answer.isDurable !== true) break
      return answer.report.to === archive.name ? undefined : yield* refuse(`with a backup to ${answer.report.to}`)
    }
    if (embedded.isOwner?.() === true) return
    yield* Effect.sleep(askEveryMs)
  }
  return yield* refuse("without durable")
})

/**
 * Waits until the store may show its data, which can require a first base backup. Also returns if the backup has a
 * problem, which the store's calls then report.
 */
export const awaitDurable = Effect.fnUntraced(function* (embedded: EmbeddedStore, backup: DirectoryBackup) {
  const { barrier } = embedded.gate
  while (embedded.isOwner?.() === true && barrier?.isConfirmed === false) {
    if ((yield* backup.settledReport).problem !== undefined) return
    yield* Effect.sleep(checkEveryMs)
  }
})
