/**
 * Creates a progress bar that ends with the scope. Returns undefined if standard error is not a terminal, or if
 * `isWanted` is false because the terminal also shows the rows.
 */
import { Effect } from "effect"
import { Progress } from "../Progress.ts"

export const progressInScope = (label: string, { isWanted = true } = {}) =>
  Effect.acquireRelease(
    Effect.sync(() => (isWanted && process.stderr.isTTY === true ? new Progress(label) : undefined)),
    (progress) => Effect.sync(() => progress?.end())
  )
