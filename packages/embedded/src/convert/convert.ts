/**
 * Converts a stopped data directory to another engine. Source and target have the same store and cluster ids, so a part
 * (layout.ts) of the source and a part of the target must never both be openable. Marker files control that: a part
 * that is marked "unfinished" or "retired" cannot be opened, and publishing a part removes its mark. The source's
 * engines stay locked during these steps, and each step is durable before the next begins:
 *
 *   verify the source ─▶ mark the target unfinished ─▶ copy ─▶ reopen and compare
 *     ─▶ retire all parts of the source ─▶ publish the target
 *
 * If all parts of the source are retired after an interruption, the copy is complete, and the next run publishes it.
 * Otherwise the next run starts over: no part of the target was ever openable, and a part of the source may have run
 * since.
 *
 * An undo reverses the last two steps, but only if the target still equals the source. That is safe even if the target
 * was started, because a store of any release makes each vote and each write durable before it acts on it.
 */
import { randomUUID } from "node:crypto"
import { existsSync, lstatSync, statSync } from "node:fs"
import { basename, join } from "node:path"
import { refuseForeignLinks } from "@reefkv/base"
import type { EngineFactory } from "@reefkv/engine"
import { type ConversionMark, explainMark, replaceMarkerFile } from "@reefkv/engine"
import { checkLogPages } from "@reefkv/engine-sqlite/embedded"
import { Effect } from "effect"
import { createTarget } from "../directory/createTarget.ts"
import { nodeMark } from "../directory/engines.ts"
import { changeFiles } from "../directory/fileErrors.ts"
import { partFolders } from "../directory/partFolders.ts"
import { type EngineChoice, loadEngine } from "../engines/loadEngine.ts"
import { type Contents, type Counts, copyContents, findDifference, identOf, verifyContents } from "./contents.ts"
import { isInside, otherFiles, type Part, partsOf, readPart, realPath } from "./layout.ts"
import { assuming, factoryOf, openContents, openSource, refusal, type SourcePart } from "./openParts.ts"
import {
  clearTarget,
  copyFiles,
  hasConversionId,
  isUnused,
  markUnfinished,
  removeTopMark,
  writeConversionId
} from "./target.ts"

export interface Step {
  readonly action: "verify" | "mark" | "copy" | "compare" | "retire" | "publish" | "reinstate"
  /** The folder in the directory, or "" for the directory itself. */
  readonly part: string
  /**
   * The progress in rows and log entries, reported after each batch of "copy" and "compare". `total` is an estimate.
   */
  readonly items?: { readonly done: number; readonly total: number }
}

export interface ConvertOptions {
  /** The absolute paths of the source and the target directory. */
  readonly source: string
  readonly target: string
  /** Called before each step, and after each batch. */
  readonly onStep: (step: Step) => void
}

export interface Conversion {
  /** The kind of the target's engine. */
  readonly engine: string
  /** What was copied for each part. Empty if an earlier run had already made the copy. */
  readonly copied: ReadonlyArray<Counts & { readonly part: string }>
}

/** The markers of both directories. */
interface Markers {
  readonly parts: ReadonlyArray<Part>
  /** The markers at the top of the target and in its folders. Undefined if the target is absent or empty. */
  readonly copies: ReadonlyArray<Part> | undefined
}

const readMarkers = ({ source, target }: ConvertOptions) =>
  changeFiles(`cannot convert ${source}`, (): Markers => {
    const parts = partsOf(source)
    const unfinished = parts.find(({ mark }) => mark?.state === "unfinished")?.mark
    if (unfinished !== undefined) throw new Error(explainMark(unfinished))
    if (["", ...parts.map(({ name }) => name)].some((name) => isInside(target, join(source, name)))) {
      throw new Error(`the target ${target} is inside the source`)
    }
    if (!existsSync(target) && lstatSync(target, { throwIfNoEntry: false }) !== undefined) {
      throw new Error(`the target ${target} is a symbolic link to a directory that does not exist`)
    }
    if (existsSync(target) && !statSync(target).isDirectory()) throw new Error(`the target ${target} is a file`)
    if (isUnused(target)) return { parts, copies: undefined }
    for (const directory of [source, target]) {
      refuseForeignLinks(directory, (name) => /^(scheduler|store(-\d+)?|transactions)$/.test(name))
    }
    // Ignore empty markers, which a crash leaves behind while a new mark is written.
    const copies = ["", ...partFolders(target)].flatMap((name) => readPart(target, name) ?? [])
    return { parts, copies: copies.filter(({ kind }) => kind !== "") }
  })

/** Opens the source, and fails if another command has changed a marker before the locks were taken. */
const lockSource = Effect.fnUntraced(function* (options: ConvertOptions, markers: Markers, known?: EngineFactory) {
  const parts = yield* openSource(options.source, markers.parts, known)
  const unchanged = Effect.filterOrFail(
    readMarkers(options),
    (now) => JSON.stringify(now) === JSON.stringify(markers),
    () => refusal(`another process has changed ${options.source} or ${options.target}; run the command again`)
  )
  yield* unchanged
  return { parts, unchanged }
})

const withRealPaths = (options: ConvertOptions) =>
  changeFiles(`cannot convert ${options.source}`, () => ({
    ...options,
    source: realPath(options.source),
    target: realPath(options.target)
  }))

/** A step that changes a marker. */
const change = (options: ConvertOptions, action: Step["action"], part: string, work: () => void) =>
  Effect.suspend(() => {
    options.onStep({ action, part })
    const directory = action === "retire" || action === "reinstate" ? options.source : options.target
    return changeFiles(`cannot ${action} ${join(directory, part)}`, work)
  })

/**
 * Marks the target and its parts as unfinished. The top directory is marked first, so that a node or an embedded
 * database refuses to start there even before the parts' folders exist.
 */
const markTarget = Effect.fnUntraced(function* (
  options: ConvertOptions,
  copies: ReadonlyArray<Pick<Part, "kind" | "name">>,
  id: string
) {
  const { source, target } = options
  const top = copies.some(({ name }) => name === "") ? [] : [{ name: "", kind: "none" }]
  for (const { kind, name } of [...top, ...copies]) {
    const mark: ConversionMark = { state: "unfinished", kind, source, target, id }
    yield* change(options, "mark", name, () => markUnfinished(target, name, mark))
  }
})

const reinstate = (options: ConvertOptions, parts: ReadonlyArray<Part>) =>
  Effect.forEach(
    parts.filter(({ mark }) => mark !== undefined),
    ({ kind, name }) => change(options, "reinstate", name, () => replaceMarkerFile(join(options.source, name), kind))
  )

const reporting = ({ onStep }: ConvertOptions, action: Step["action"], part: string) => {
  onStep({ action, part })
  return (done: number, total: number) => onStep({ action, part, items: { done, total } })
}

const openCopy = ({ target }: ConvertOptions, part: SourcePart, factory: EngineFactory) =>
  openContents(join(target, part.name), factory, { hasLog: part.raftLog !== undefined })

const compare = (options: ConvertOptions, part: SourcePart, copy: Contents) =>
  Effect.suspend(() => findDifference(part, copy, reporting(options, "compare", part.name)))

const verifyCopy = Effect.fnUntraced(function* (options: ConvertOptions, part: SourcePart, factory: EngineFactory) {
  const folder = join(options.target, part.name)
  yield* assuming(folder, factory.kind)
  const copy = yield* openCopy(options, part, factory)
  const difference = yield* compare(options, part, copy)
  if (difference !== undefined) {
    return yield* refusal(`the copy in ${folder} differs from the source in ${difference}, so it is not used`)
  }
  yield* verifyContents(copy)
  yield* Effect.mapError(checkLogPages(folder), copy.explain)
}, Effect.scoped)

const copyPart = Effect.fnUntraced(function* (options: ConvertOptions, part: SourcePart, factory: EngineFactory) {
  const onItems = reporting(options, "copy", part.name)
  yield* assuming(join(options.target, part.name), undefined)
  return { part: part.name, ...(yield* copyContents(part, yield* openCopy(options, part, factory), onItems)) }
}, Effect.scoped)

/**
 * True for the scheduler of an embedded database, which uses SQLite whatever the store's engine is. It is recognised by
 * its missing ident instead of a missing Raft log, because an abandoned first start as a node leaves a log behind.
 */
const staysOnSqlite = Effect.fnUntraced(function* (source: string, part: SourcePart) {
  if (basename(part.name) !== "scheduler" || part.kind !== "sqlite") return false
  if (existsSync(join(source, nodeMark)) || !existsSync(join(source, "store"))) return false
  return (yield* identOf(part)) === undefined
})

/**
 * Returns the id of the conversion that an earlier run has begun, if there is one. Fails if the source was retired by
 * another conversion, or if the target contains anything else.
 */
const earlierId = Effect.fnUntraced(function* ({ source, target }: ConvertOptions, { copies, parts }: Markers) {
  const top = copies?.find(({ name }) => name === "")?.mark
  const id = top?.state === "unfinished" ? top.id : undefined
  const retired = parts.find(({ mark }) => mark !== undefined && mark.id !== id)?.mark
  if (retired !== undefined) {
    return yield* refusal(`cannot convert ${source}: it is retired, because it was converted to ${retired.target}`)
  }
  if (copies === undefined || parts.every(({ mark }) => mark !== undefined)) return id
  // Starting over deletes the target's files, so allow it only if they all belong to this source's unfinished
  // conversion.
  const isOwn = top?.source === source || parts.some(({ mark }) => mark !== undefined)
  if (id !== undefined && isOwn && copies.every(({ mark }) => mark?.id === id)) return id
  return yield* refusal(`cannot convert into ${target}: it is not empty; choose a new directory`)
})

export const convertDirectory = Effect.fnUntraced(function* (given: ConvertOptions, engine: EngineChoice) {
  const chosen = yield* loadEngine(engine)
  if (!chosen.durable) {
    return yield* refusal(`cannot convert to the engine ${chosen.kind}: it is not durable, so it would lose the data`)
  }
  const options = yield* withRealPaths(given)
  const { source, target } = options
  const markers = yield* readMarkers(options)
  const id = (yield* earlierId(options, markers)) ?? randomUUID()
  // Listing the files can refuse the source, so it is tried before anything is written.
  yield* changeFiles(`cannot convert ${source}`, () => otherFiles(source, markers.parts))
  const { parts, unchanged } = yield* lockSource(options, markers, chosen)
  const sqlite = yield* loadEngine("sqlite")
  const plan = yield* Effect.forEach(parts, (part) =>
    Effect.map(staysOnSqlite(source, part), (stays) => ({ part, factory: stays ? sqlite : chosen }))
  )
  const copied: Array<Conversion["copied"][number]> = []

  if (parts.every(({ mark }) => mark !== undefined)) {
    for (const { factory, part } of plan) {
      const copy = markers.copies?.find(({ name }) => name === part.name)
      if (copy?.kind !== factory.kind) {
        const found = copy === undefined ? "is missing" : `has the engine ${copy.kind}`
        return yield* refusal(`cannot finish the conversion to ${chosen.kind}: ${join(target, part.name)} ${found}`)
      }
      if (copy.mark?.state === "retired") return yield* refusal(`${join(target, part.name)}: ${explainMark(copy.mark)}`)
      // Compare the copy with its source only while the copy is still marked as unfinished. Once that mark is removed, a
      // store may have opened the copy and written to it.
      if (copy.mark !== undefined) yield* verifyCopy(options, part, factory)
    }
  } else {
    yield* reinstate(options, parts)
    for (const part of parts) {
      options.onStep({ action: "verify", part: part.name })
      yield* verifyContents(part)
    }
    // Check the markers again, because a store may have started in the empty target during the verification, which can
    // take minutes.
    if (markers.copies === undefined) yield* unchanged
    const onTarget = (work: () => void) => changeFiles(`cannot convert into ${target}`, work)
    yield* createTarget(source, target, `cannot convert into ${target}`)
    const copies = plan.map(({ factory, part }) => ({ name: part.name, kind: factory.kind }))
    yield* markTarget(options, copies, id)
    const names = parts.map(({ name }) => name)
    yield* onTarget(() => clearTarget(target, names))
    for (const { factory, part } of plan) {
      copied.push(yield* copyPart(options, part, factory))
      yield* verifyCopy(options, part, factory)
    }
    yield* onTarget(() => copyFiles(source, target, otherFiles(source, parts)))
    yield* onTarget(() => writeConversionId(target, id))
  }

  // The marks of an earlier run are written again, because its last sync may have failed.
  for (const { kind, name } of parts) {
    const mark: ConversionMark = { state: "retired", kind, source, target, id }
    yield* change(options, "retire", name, () => replaceMarkerFile(join(source, name), mark))
  }
  for (const { factory, part } of plan.toReversed()) {
    yield* change(options, "publish", part.name, () => replaceMarkerFile(join(target, part.name), factory.kind))
  }
  if (parts.every(({ name }) => name !== "")) yield* change(options, "publish", "", () => removeTopMark(target))
  const conversion: Conversion = { engine: chosen.kind, copied }
  return conversion
}, Effect.scoped)

/**
 * Makes the source openable again and marks the target as unfinished. Fails if the target's data has changed. `engine`
 * is only needed if a directory uses a custom engine.
 */
export const undoConversion = Effect.fnUntraced(function* (given: ConvertOptions, engine: EngineChoice | undefined) {
  const known = engine === undefined ? undefined : yield* loadEngine(engine)
  const options = yield* withRealPaths(given)
  const { source, target } = options
  const refuse = (why: string) => refusal(`cannot undo the conversion of ${source}: ${why}`)
  const markers = yield* readMarkers(options)
  const retired = markers.parts.find(({ mark }) => mark !== undefined)?.mark
  if (retired === undefined) return yield* refuse("it is not retired")
  const isCopy = yield* changeFiles(`cannot read ${target}`, () => hasConversionId(target, retired.id))
  const copies: Array<Part> = []
  for (const { mark, name } of markers.parts) {
    const copy = markers.copies?.find((one) => one.name === name)
    if (copy?.mark?.state === "retired") return yield* refuse(`${target} was converted to ${copy.mark.target} since`)
    if (!isCopy || copy === undefined || [mark, copy.mark].some((one) => one !== undefined && one.id !== retired.id)) {
      return yield* refuse(`${target} is not its copy, which was written to ${retired.target}`)
    }
    copies.push(copy)
  }
  const { parts } = yield* lockSource(options, markers, known)
  for (const part of parts) {
    const copy = copies.find(({ mark, name }) => name === part.name && mark === undefined)
    if (copy === undefined) continue
    // The copy stays open, so that it cannot start before it is marked.
    const opened = yield* openCopy(options, part, yield* factoryOf(target, copy, known))
    const difference = yield* compare(options, part, opened)
    if (difference !== undefined) {
      const why = `${join(target, part.name)} has been started, and differs from the source in ${difference}`
      return yield* refuse(`${why}. Convert ${target} back into a new directory instead`)
    }
  }
  yield* markTarget(options, copies, retired.id)
  yield* reinstate(options, parts)
}, Effect.scoped)
