/** The end of a node whose stores are all removed. It leaves its directory as it is, so a later start ends in the same way. */

import { SchedulerError } from "@reefkv/scheduler"
import { pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { StartError } from "../settings/command.ts"

/** Service managers can tell by it that a restart is of no use. */
const removedExitCode = 4
const lookMs = 200
/** The node's scheduler may first have to learn of its own removal. */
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

/** A store that is a tombstone is refused at its start. That ends the whole node for good only if its other stores are removed too. */
export const explainTombstone = <E>(
  error: E,
  removed: Effect.Effect<never, StartError>
): Effect.Effect<never, E | StartError> =>
  error instanceof SchedulerError && error.type === pdpb.ErrorType.STORE_TOMBSTONE
    ? Effect.timeoutOrElse(removed, { duration: answerWaitMs, orElse: () => Effect.fail(error) })
    : Effect.fail(error)
