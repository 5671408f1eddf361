/**
 * Ends a node whose stores have all been removed from the cluster. The node leaves its directory unchanged, so a later
 * start ends in the same way.
 */

import { SchedulerError } from "@reefkv/scheduler"
import { pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { StartError } from "../settings/command.ts"

/** The exit code of a removed node. It tells service managers that a restart is useless. */
const removedExitCode = 4
const lookMs = 200
/**
 * How long a node with a removed store waits for confirmation that the whole node is removed. Its scheduler may first
 * have to learn of its own removal.
 */
const answerWaitMs = 10_000

/** Fails when the leader of the schedulers has answered that the node is removed. */
export const untilNodeRemoved = Effect.fnUntraced(function* (
  isRemoved: () => boolean,
  directory: string
): Effect.fn.Return<never, StartError> {
  while (!isRemoved()) yield* Effect.sleep(lookMs)
  const message = `this node was removed from its cluster: disable its service, and delete ${directory}. With an empty directory it joins again`
  return yield* Object.assign(new StartError({ message }), { exitCode: removedExitCode })
})

/**
 * Handles the error of a store that is refused at its start because it is a tombstone. If the node's other stores are
 * removed too, the error becomes that of a removed node. Otherwise the original error is kept.
 */
export const explainTombstone = <E>(
  error: E,
  removed: Effect.Effect<never, StartError>
): Effect.Effect<never, E | StartError> =>
  error instanceof SchedulerError && error.type === pdpb.ErrorType.STORE_TOMBSTONE
    ? Effect.timeoutOrElse(removed, { duration: answerWaitMs, orElse: () => Effect.fail(error) })
    : Effect.fail(error)
