/** Lets the leader of the schedulers know whether this process has the same backup folder. See `SharedFolder.ts` in `backup`. */
import { type FolderCheck, parseFolderSample } from "@reefkv/wire"
import { Effect } from "effect"
import { askLeader } from "./askLeader.ts"
import { loadBackups } from "./backupArchive.ts"

/**
 * The pauses between two comparisons. Both must be well below `backupSilentMs`, after which the leader forgets that a
 * folder differs.
 */
const pauseMs = { short: 2_000, long: 10_000 }

export const keepComparingFolder = Effect.fnUntraced(function* (to: string, address: string) {
  const { hasSample } = yield* loadBackups
  const send = (result?: FolderCheck["result"]) =>
    askLeader([address], { method: "POST", path: "/backups/folder", body: { address, result, to } })
  // True if the leader may believe that this process's folder differs. That belief can date from before this process
  // started.
  let mayHaveFinding = true
  const compare = Effect.gen(function* () {
    const sample = parseFolderSample(yield* send())
    if (sample === undefined) return pauseMs.short
    if (!(yield* hasSample(to, sample))) {
      mayHaveFinding = true
      return yield* Effect.as(send(sample), pauseMs.short)
    }
    if (mayHaveFinding) yield* send("found")
    mayHaveFinding = false
    return pauseMs.long
  }).pipe(
    // Only log a failure. A leader election or an unreadable folder says nothing about whether the folder is shared.
    Effect.catch(({ message, reason }) =>
      Effect.as(
        Effect.logDebug(`the backup's folder was not compared: ${message}`),
        reason === "unavailable" ? pauseMs.short : pauseMs.long
      )
    )
  )
  return yield* Effect.forever(Effect.flatMap(compare, Effect.sleep))
})
