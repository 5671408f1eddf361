/** Opens the engines of a conversion. They are closed, and their locks released, with the scope. */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { KvError } from "@reefkv/client"
import {
  adviceForEngine,
  assumeMarker,
  Engine,
  EngineError,
  type EngineFactory,
  isCorruption,
  isEngineKind,
  RaftLog,
  rejoinAdvice,
  withOnlyCopyAdvice
} from "@reefkv/engine"
import { lockForReading } from "@reefkv/engine-sqlite"
import { peekSqlite, SqliteEngine } from "@reefkv/engine-sqlite/embedded"
import { Context, Effect, Layer, type Scope } from "effect"
import { changeFiles } from "../directory/fileErrors.ts"
import { guestIds, guestLockPaths } from "../directory/guestFiles.ts"
import { refuseOutdated } from "../directory/upgrade.ts"
import { messageOf } from "../engines/customLayer.ts"
import { engineOfDirectory, loadEngine } from "../engines/loadEngine.ts"
import type { Contents } from "./contents.ts"
import { lacksLog, type Part } from "./layout.ts"

export const refusal = (message: string, cause?: unknown): KvError => new KvError({ reason: "refused", message, cause })

/**
 * While the scope is open, lets this process open the folder as if its marker named the engine `kind`, despite a
 * conversion mark. Pass undefined for a folder that has no engine files yet.
 */
export const assuming = (folder: string, kind: string | undefined) =>
  Effect.acquireRelease(
    Effect.sync(() => assumeMarker(folder, kind)),
    (end) => Effect.sync(end)
  )

/**
 * Returns the factory for the part's engine. `known` is used if it is of the part's kind. Any other custom engine is
 * looked up with `engineOfDirectory`, as in the other tools.
 */
export const factoryOf = Effect.fnUntraced(function* (directory: string, part: Part, known: EngineFactory | undefined) {
  if (known?.kind === part.kind) return known
  if (isEngineKind(part.kind)) return yield* loadEngine(part.kind)
  const folder = join(directory, part.name)
  const name = yield* Effect.scoped(Effect.andThen(assuming(folder, part.kind), engineOfDirectory(folder)))
  const factory = yield* loadEngine(name ?? part.kind)
  if (factory.kind === part.kind && factory.durable) return factory
  return yield* refusal(`${folder} was written by the engine ${part.kind}, but ${name} is the engine ${factory.kind}`)
})

const pathOf = (cause: unknown, folder: string): string => (cause instanceof EngineError && cause.path) || folder

export const explainIn =
  (folder: string) =>
  (cause: unknown): KvError =>
    refusal(`${pathOf(cause, folder)}: ${messageOf(cause)}`, cause)

export const openContents = Effect.fnUntraced(function* (
  folder: string,
  factory: EngineFactory,
  { explain = explainIn(folder), hasLog }: { readonly hasLog: boolean; readonly explain?: Contents["explain"] }
): Effect.fn.Return<Contents, KvError, Scope.Scope> {
  if (!hasLog) {
    const opened = yield* Effect.mapError(Layer.build(SqliteEngine.layer({ directory: folder })), explain)
    return { engine: Context.get(opened, Engine), raftLog: undefined, explain }
  }
  const opened = yield* Effect.mapError(Layer.build(factory.layer({ directory: folder })), explain)
  return { engine: Context.get(opened, Engine), raftLog: Context.get(opened, RaftLog), explain }
})

/**
 * Fails if a guest process or an application's node is using the source. The engines' locks do not cover these: a guest
 * opens the engines only when the owner exits, and a node has a lock of its own.
 */
const refuseOtherUsers = (source: string) =>
  changeFiles(`${source} is in use`, () => {
    const guests = existsSync(join(source, "scheduler")) ? guestIds(source) : []
    for (const path of [join(source, ".node.lock"), ...guests.flatMap((id) => guestLockPaths(source, id))]) {
      lockForReading(path)()
    }
  })

export type SourcePart = Part & Contents

/**
 * Opens all parts of the source. Every part is first inspected read-only, so that nothing is changed if the source is
 * refused because it is running.
 */
export const openSource = Effect.fnUntraced(function* (
  source: string,
  parts: ReadonlyArray<Part>,
  known: EngineFactory | undefined
): Effect.fn.Return<ReadonlyArray<SourcePart>, KvError, Scope.Scope> {
  const isOnlyCopy = parts.some((part) => lacksLog(source, part))
  yield* refuseOtherUsers(source)
  yield* Effect.mapError(refuseOutdated(source), explainIn(source))
  const opens = yield* Effect.forEach(
    parts,
    Effect.fnUntraced(function* (part) {
      const folder = join(source, part.name)
      const factory = yield* factoryOf(source, part, known)
      const hasLog = !lacksLog(source, part)
      const explain = (cause: unknown): KvError => {
        if (!isCorruption(cause)) return explainIn(folder)(cause)
        const advice = adviceForEngine(rejoinAdvice, part.kind)
        const found = adviceForEngine(cause.message, part.kind)
        const withPeers = found.includes(advice) ? found : `${found}; ${advice}`
        const message = isOnlyCopy ? withOnlyCopyAdvice(cause.message, part.kind) : withPeers
        return refusal(`the source is damaged: ${pathOf(cause, folder)}: ${message}`, cause)
      }
      if (part.mark !== undefined) yield* assuming(folder, part.kind)
      const peek = hasLog ? factory.peek?.(folder) : peekSqlite(folder, "engine")
      if (peek !== undefined) yield* Effect.mapError(Effect.scoped(peek), explain)
      return Effect.map(openContents(folder, factory, { hasLog, explain }), (contents) => ({ ...part, ...contents }))
    })
  )
  const opened = yield* Effect.all(opens)
  // Check again for a guest that arrived meanwhile. No further guest can arrive, now that the engines are locked.
  yield* refuseOtherUsers(source)
  return opened
})
