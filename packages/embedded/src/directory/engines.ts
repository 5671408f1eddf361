/**
 * The engines of an embedded store. A directory has two parts:
 *
 *    <directory>/store/      data and raft log
 *    <directory>/scheduler/  ids, region metadata, the cluster id
 *
 * `store` uses the chosen engine. `scheduler` has only a few records, and uses SQLite, or memory if the chosen engine
 * is not durable.
 */

import { existsSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import {
  codeOf,
  ensureFolder,
  isBehindBrokenLink,
  makeDataDirectory,
  refuseForeignLinks,
  vanishedText
} from "@reefkv/base"
import { invalidArgument, KvError } from "@reefkv/client"
import {
  conversionProblem,
  type Engine,
  type EngineError,
  type EngineFactory,
  type EngineKind,
  emptyPeek,
  type Peek,
  type RaftLog
} from "@reefkv/engine"
import { Memory } from "@reefkv/wire"
import { Effect, type Layer, type Scope } from "effect"
import { builtIn } from "../engines/builtIn.ts"
import { cannotOpen } from "./fileErrors.ts"

/** Files at the top of a data directory of a store or scheduler process. An embedded store has only folders there. */
const PROCESS_FILES = ["data.db", "raft.db", "engine"]
export const PARTS = ["store", "scheduler"]
/**
 * The files by which a part is recognised. Even a part whose creation was interrupted by a crash or a full disk has one
 * of them, at least under its temporary name.
 */
const PART_FILES = ["data.lock", "raft.lock", "store.lock", "data.db", "raft.db", "engine"]

/** The file at the top of a directory that marks it as a node's. */
export const nodeMark = ".node"
/** This folder exists while a directory of the first release is being converted to a node's: see joinParts.ts. */
export const replacedFolder = ".first-release"
/** One of these folders exists until a restore into the directory is complete: see staging.ts. */
export const restoringFolder = ".restoring"
export const restoredFolder = ".restored"

/**
 * Fails if a restore into the directory has not finished. Without this check, a new, empty database would take the
 * place of the database that is being restored.
 */
const refuseUnfinishedRestore = (directory: string): Effect.Effect<void, KvError> =>
  Effect.suspend(() => {
    const advice = "Let it finish, or repeat it with `reefkv ctl restore` or the option restoreIfEmpty"
    const refuse = (more: string) => cannotOpen(directory, `a restore into it has not finished. ${advice}${more}`)
    if (existsSync(join(directory, restoringFolder)))
      return refuse(`. To abandon it, or after an interrupted salvage, delete its folder ${restoringFolder}`)
    return existsSync(join(directory, restoredFolder)) ? refuse("") : Effect.void
  })

/**
 * The error for opening a node's directory as a standalone database. A single replica would serve stale data, and its
 * writes would be lost.
 */
export const nodeRefusal = (directory: string | undefined): KvError =>
  new KvError({
    reason: "refused",
    message: `${directory} belongs to a node of a cluster: open it with the option cluster, or start \`reefkv node --data\` on it and use connect. To get a standalone database again, restore a backup of the cluster into a new directory`
  })

const isOfNode = (directory: string): boolean =>
  [[nodeMark, "store"], [join(replacedFolder, "scheduler")]].some((paths) =>
    paths.every((path) => existsSync(join(directory, path)))
  )

export interface EngineLayers {
  readonly store: Layer.Layer<Engine | RaftLog, EngineError>
  readonly scheduler: Layer.Layer<Engine, EngineError>
  readonly peek: Effect.Effect<{ readonly store: Peek; readonly scheduler: Peek }, EngineError, Scope.Scope>
}

/**
 * Returns the layers of the store's and the scheduler's engines. If `engine` is a factory, it must come from
 * `loadEngine`.
 */
export const engineLayers = Effect.fnUntraced(function* (
  engine: EngineKind | EngineFactory,
  directory?: string
): Effect.fn.Return<EngineLayers, KvError> {
  const factory = typeof engine === "string" ? (yield* builtIn[engine]).engineFactory : engine
  const { cacheBytes } = yield* Memory
  if (!factory.durable) {
    if (directory !== undefined) {
      return yield* invalidArgument(
        `the ${factory.kind} engine has no directory; leave the directory out, or use engine: "sqlite"`
      )
    }
    return {
      store: factory.layer({ directory: "", cacheBytes }),
      scheduler: (yield* builtIn.memory).MemoryEngine.layer(),
      peek: Effect.succeed({ store: emptyPeek, scheduler: emptyPeek })
    }
  }
  if (!directory) return yield* invalidArgument(`the ${factory.kind} engine needs a directory`)
  if (directory.includes("\0")) {
    return yield* invalidArgument(`a path cannot contain a NUL character, got ${JSON.stringify(directory)}`)
  }
  yield* refuseUnfinishedRestore(directory)
  yield* checkDirectory(directory)
  const { peekSqlite, SqliteEngine } = yield* builtIn.sqlite
  return {
    store: factory.layer({ directory: join(directory, "store"), cacheBytes }),
    scheduler: SqliteEngine.layer({ directory: join(directory, "scheduler") }),
    peek: Effect.all({
      store: factory.peek?.(join(directory, "store")) ?? Effect.succeed(emptyPeek),
      scheduler: peekSqlite(join(directory, "scheduler"), "engine")
    })
  }
})

const rightsAdvice = "make the directory readable and writable for this user"

/**
 * Creates the directory and its two parts if they are absent. The parts inherit the directory's owner and permissions.
 * With `isInner`, the directory itself inherits those of its parent.
 */
export const makeParts = (directory: string, isInner: boolean): Effect.Effect<void, KvError> =>
  Effect.try({
    try: () => {
      if (isInner) ensureFolder(directory)
      makeDataDirectory(directory)
      for (const part of PARTS) ensureFolder(join(directory, part))
    },
    catch: (cause) => {
      if (isBehindBrokenLink(directory)) return cannotOpen(directory, vanishedText(directory), cause)
      const advice = ["EACCES", "EPERM", "EROFS"].includes(codeOf(cause)) ? `; ${rightsAdvice}` : ""
      return cannotOpen(directory, `${String(cause)}${advice}`, cause)
    }
  })

/** Rejects a path that is not the directory of an embedded store, before anything is written to it. */
export const checkDirectory = (directory: string): Effect.Effect<void, KvError> =>
  Effect.suspend(() => {
    if (!existsSync(directory)) return Effect.void
    if (!statSync(directory).isDirectory()) {
      return Effect.fail(invalidArgument(`${directory} is a file; a store needs a directory`))
    }
    if (isOfNode(directory)) return Effect.fail(nodeRefusal(directory))
    let problem: string | undefined
    try {
      const converting = conversionProblem(directory)
      if (converting !== undefined) return Effect.fail(cannotOpen(directory, converting))
      refuseForeignLinks(directory, (name) => PARTS.includes(name) || name === "transactions")
      refuseForeignLinks(join(directory, "scheduler"), (name) => /^(guest-|history$)/.test(name))
      problem = foreignContent(directory)
    } catch (cause) {
      const advice = codeOf(cause) === "ELOOP" ? "" : `; ${rightsAdvice}`
      return Effect.fail(cannotOpen(directory, `${String(cause)}${advice}`, cause))
    }
    if (problem === undefined) return Effect.void
    return Effect.fail(new KvError({ reason: "refused", message: `${problem}; choose another directory` }))
  })

/**
 * Describes any content of the directory that shows that it belongs to something else. Returns undefined if there is
 * none. Throws if the directory cannot be read.
 */
const foreignContent = (directory: string): string | undefined => {
  const names = readdirSync(directory)
  const file = PROCESS_FILES.find((name) => names.includes(name))
  if (file !== undefined) {
    return `${directory} contains ${file}: it belongs to a store or scheduler process, or to an engine`
  }
  const part = PARTS.map((name) => join(directory, name)).find((path) => existsSync(path) && !isPart(path))
  return part === undefined ? undefined : `${part} exists and is not part of a store`
}

/** Lists a folder without `lost+found`, which even an empty file system has. */
export const namesInPart = (path: string): ReadonlyArray<string> =>
  readdirSync(path).filter((name) => name !== "lost+found")

/** True for a folder that is empty or has files of an engine. */
const isPart = (path: string): boolean => {
  if (!statSync(path).isDirectory()) return false
  const names = namesInPart(path)
  return names.length === 0 || names.some((name) => PART_FILES.includes(name.replace(/(\.[\d-]+)?\.creating$/, "")))
}
