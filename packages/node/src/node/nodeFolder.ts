/**
 * The folders of a node's stores and scheduler. They take the owner and the mode of the node's directory, and normally
 * all have the same engine.
 */
import { makeNodeFolder } from "@reefkv/embedded/tools"
import { readMarkerFile } from "@reefkv/engine"
import { Effect } from "effect"
import { loadEngine } from "../servers/engines.ts"
import { StartError } from "../settings/command.ts"
import type { NodeParts } from "./nodeParts.ts"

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

/**
 * Returns the engine of the node's scheduler. The scheduler of an embedded database uses SQLite whatever engine its
 * store has, and stays on SQLite when the directory becomes a node's. If the store was written by another engine than
 * the configured one, the setting is wrong. It is then returned unchanged, so that the engines refuse the directory.
 */
export const schedulerEngineOf = Effect.fnUntraced(function* ({ member, store }: Pick<NodeParts, "member" | "store">) {
  const { durable, kind } = yield* loadEngine(store.storage.engine)
  if (!durable || kind === "sqlite") return member.storage.engine
  const markerOf = (folder: string) =>
    Effect.try({
      try: () => readMarkerFile(folder),
      catch: (cause) => new StartError({ message: `${folder} cannot be read: ${String(cause)}` })
    })
  if ((yield* markerOf(member.storage.dataDir)) !== "sqlite") return member.storage.engine
  return ((yield* markerOf(store.storage.dataDir)) ?? kind) === kind ? "sqlite" : member.storage.engine
})
