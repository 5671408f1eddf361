/** Progress for a person. A script gets none, and neither does a terminal that also shows the rows. */
import { Effect } from "effect"
import { Progress } from "../Progress.ts"

export const progressInScope = (label: string, { isWanted = true } = {}) =>
  Effect.acquireRelease(
    Effect.sync(() => (isWanted && process.stderr.isTTY === true ? new Progress(label) : undefined)),
    (progress) => Effect.sync(() => progress?.end())
  )
