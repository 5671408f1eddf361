/** `restore --follow`: shows the lag at intervals. */
import type { Archive, Followed } from "@reefkv/backup"
import { lagText, terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { backups, openEndpoint } from "../openEndpoint.ts"
import { print } from "../root.ts"
import { showSteps } from "./showSteps.ts"

const lineEveryMs = 5_000

export const followArchive = Effect.fnUntraced(function* (archive: Archive, jobs: number) {
  const { followRestore } = yield* backups
  const target = yield* openEndpoint()
  let shown = { atMs: Number.NEGATIVE_INFINITY, text: "" }
  const show = ({ dateMs, gap, lagMs, timestamp }: Followed) => {
    const time = new Date(dateMs).toISOString()
    // Scripts wait for this line before they switch to the copy, so its wording must not change.
    const state = lagMs === 0 ? "has all of the archive" : `${lagText(lagMs)} behind the archive`
    const text = `following: ${state}, as of ${time}${gap === undefined ? "" : `. The archive has a gap until its next base, because ${gap}`}`
    const atMs = performance.now()
    if (text === shown.text || atMs - shown.atMs < lineEveryMs) return Effect.void
    shown = { atMs, text }
    return print({ time, timestamp: String(timestamp), lag_ms: lagMs, gap }, () => terminalLine(text))
  }
  yield* showSteps((onProgress, endBar) =>
    followRestore(archive, target, {
      jobs,
      onProgress,
      onRound: (round) => Effect.andThen(Effect.sync(endBar), show(round))
    })
  )
  yield* print({ taken_over: true }, () => "another restore has taken over, so this one stops")
})
