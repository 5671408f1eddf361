/** The folders of a node's stores and scheduler take the owner and the mode of the node's directory. */
import { makeNodeFolder } from "@reefkv/client/internal/embedded"
import { Effect } from "effect"
import { loadEngine } from "../servers/engines.ts"
import { StartError } from "../settings/command.ts"

/**
 * Creates the folder of a store or a scheduler, unless its engine keeps no files. Call it just before that component
 * starts, so that an earlier failure of the start leaves no folder behind.
 */
export const prepareNodeFolder = ({
  dataDir,
  engine
}: {
  readonly dataDir: string
  readonly engine: string
}): Effect.Effect<void, StartError> =>
  Effect.flatMap(loadEngine(engine), ({ durable }) =>
    durable ? Effect.mapError(makeNodeFolder(dataDir), ({ message }) => new StartError({ message })) : Effect.void
  )
