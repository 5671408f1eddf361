import type { EngineError, EngineService } from "@reefkv/engine"
import { type VerifyOptions, verifyRows } from "@reefkv/engine"
import { Effect } from "effect"

/**
 * Compares rows with their digests, with pauses. The engine remembers the mismatches. Returns an error if a corrupt page ended the
 * check. Any other failure, such as a full disk, proves no damage: it is logged, and the next scrub repeats the check.
 */
export const verifyInBackground = (
  engine: EngineService,
  options: Omit<VerifyOptions, "inBackground">
): Effect.Effect<EngineError | undefined> =>
  Effect.matchEffect(verifyRows(engine, { ...options, inBackground: true }), {
    onSuccess: () => Effect.undefined,
    onFailure: (error) =>
      error.reason === "corrupt"
        ? Effect.succeed(error)
        : Effect.as(Effect.logWarning(`the rows could not be checked: ${error.message}`), undefined)
  })
