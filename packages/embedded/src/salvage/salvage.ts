/**
 * Copies what is readable of a damaged store into a new embedded database, in this order:
 *
 * 1. the rows of the engine
 * 2. the batches of the engine's journal
 * 3. the entries of the Raft log that were not applied
 * 4. the scheduler's records and time, with its own journal and Raft log
 *
 * The writes of a damaged journal batch are recovered from the Raft log, unless the log was truncated since. An
 * acknowledged write is in the copy, or the result lists it under `losses`, `unverified` or `unverifiedRecords`.
 */
import { existsSync, realpathSync } from "node:fs"
import { basename, dirname, join, sep } from "node:path"
import { isRoot } from "@reefkv/base"
import { rawFamilies } from "@reefkv/engine"
import { BulkLoad, type LoadedFamilies, readOps } from "@reefkv/engine-sqlite"
import { type ApiVersion, composeTimestamp, historyStartName, KEYSPACE_ID_DEFAULT } from "@reefkv/wire"
import { BigInt as BigInts, Effect, Exit } from "effect"
import { makeEmbeddedClient } from "../clients/embeddedClient.ts"
import { createTarget } from "../directory/createTarget.ts"
import { namesInPart } from "../directory/engines.ts"
import { changeFiles } from "../directory/fileErrors.ts"
import { openStage } from "../directory/staging.ts"
import { openLoader } from "../host/openLoader.ts"
import { Copy } from "./Copy.ts"
import { openSource, type Records, refusal, type SourceStore } from "./Source.ts"

/** The copy is committed after each this many bytes, and the process can be interrupted there. */
const stepBytes = 16 * 2 ** 20
const timeRecords = ["scheduler/time", "scheduler/tso-window"]
const backupRecords = "scheduler/record/backup/"
/**
 * The scheduler's records that are copied: keyspaces and the keys of etcd's API. The records about backups, GC and the
 * cluster describe only the old database.
 */
const keptRecords = /^scheduler\/(etcd\/|record\/(?!backup\/|gc\/|cluster\/))/

/** Runs `work` on the closed engine in `folder`, and commits whenever it yields. */
const fill = Effect.fnUntraced(function* <A>(folder: string, work: (to: LoadedFamilies) => Iterator<void, A>) {
  const attempt = <B>(step: () => B) => changeFiles("the salvage failed", step)
  const file = yield* Effect.acquireRelease(
    attempt(() => new BulkLoad(folder)),
    (opened, exit) => Effect.sync(() => opened.close({ checkpoint: Exit.isSuccess(exit) }))
  )
  let steps: Iterator<void, A> | undefined
  for (;;) {
    const step = yield* attempt(() =>
      file.write((to) => {
        steps ??= work(to)
        return steps.next()
      })
    )
    yield* attempt(() => file.commit())
    if (step.done === true) return step.value
    yield* Effect.sleep(1)
  }
}, Effect.scoped)

function* copyStore(store: SourceStore, to: LoadedFamilies): Generator<void, Copy> {
  const { apiVersion, isEmbedded, records, remains, scheduler } = store
  const copy = new Copy(apiVersion, to)
  let bytes = 0
  for (const cf of ["default", "write", "lock", ...(apiVersion === "DUAL" ? rawFamilies : [])] as const) {
    for (const found of remains.read(cf, (mismatch) => copy.addMismatch(cf, mismatch))) {
      copy.add(cf, found)
      if (found.type === "row") bytes += found.key.length + found.value.length
      if (bytes < stepBytes) continue
      bytes = 0
      yield
    }
  }
  for (const batch of [...remains.batches.next, ...remains.batches.afterGap])
    for (const op of readOps(batch)) copy.apply(op)
  const { incomplete, needsOtherStores, writes } = store.replay()
  for (const write of writes) copy.apply(write)
  for (const range of incomplete) copy.doubt("recent writes may be missing from the journals and the Raft log", range)
  if (remains.doubt !== undefined) copy.doubt(remains.doubt)
  // Outdated records matter because they decide which log entries are replayed, and whether a node has the only
  // replicas.
  if (records.isOutdated && (writes.length > 0 || !isEmbedded)) copy.doubt("the store's own records are outdated")
  // An embedded store has no other replicas, so if its records are incomplete, missing regions only mean that their
  // records are lost.
  const hasAllRecords = records.isWhole && records.rows.size > 0
  if (needsOtherStores && (hasAllRecords || !isEmbedded)) copy.doubt("other stores of its cluster may have more data")
  if (scheduler.rows.has(`${backupRecords}restore`)) copy.doubt("a restore into the source was not finished")
  copy.finish()
  // Copy the store's time record, against which the TTLs of raw keys are measured.
  const time = records.rows.get("store/time")
  if (time !== undefined) to.raft.put(...time)
  return copy
}

/** A timestamp that the scheduler had reached, or 0 if its records are lost. */
const timestampIn = ({ rows }: Records): bigint => {
  const [time, limit] = timeRecords.map((name) => new TextDecoder().decode(rows.get(name)?.[1]))
  const { atMs }: { readonly atMs: number } = time ? JSON.parse(time) : { atMs: Number(limit) }
  return composeTimestamp(Math.floor(atMs), 0)
}

const raiseTime = Effect.fnUntraced(function* (directory: string, above: bigint) {
  const loader = yield* openLoader(directory, undefined)
  if (loader.commitTs <= above) yield* loader.raiseTimestamps(above)
  return yield* loader.timestamp
}, Effect.scoped)

const notesOn = ({ apiVersion, isEmbedded }: SourceStore): ReadonlyArray<string> =>
  isEmbedded || apiVersion === "V2" ? [] : [`The API version changes from ${apiVersion.toLowerCase()} to v2.`]

/** The reason why the copy may lack names of keyspaces or keys of etcd's API, which only a node has. */
const doubtOfRecords = ({ isEmbedded, isSchedulerBehind, scheduler }: SourceStore): string | undefined => {
  if (!isEmbedded && !scheduler.isWhole) return "the scheduler's folder is absent or damaged, so they are not copied"
  return isSchedulerBehind ? "recent changes may be missing from the scheduler's journals and Raft log" : undefined
}

const realPath = (path: string): string =>
  existsSync(path) || dirname(path) === path ? realpathSync(path) : join(realPath(dirname(path)), basename(path))

/**
 * Salvages `source` into a staging folder of `target`. Both paths must be absolute. The target cannot be opened until
 * the caller publishes the stage.
 */
export const salvageToStage = Effect.fnUntraced(function* (source: string, target: string, apiVersion?: ApiVersion) {
  yield* changeFiles(`cannot salvage into ${target}`, () => {
    if ((realPath(target) + sep).startsWith(realPath(source) + sep)) throw new Error("it is inside the source")
    if (existsSync(target) && namesInPart(target).length > 0) throw new Error("it is not empty; choose a new directory")
  })
  const stores = yield* openSource(source, apiVersion)
  if (isRoot()) yield* createTarget(source, target, `cannot salvage into ${target}`)
  const stage = yield* openStage(target, () => {})
  if (stage === undefined) return yield* refusal(`another program has created a database in ${target}`)
  yield* stage.clear
  yield* Effect.scoped(makeEmbeddedClient({ directory: stage.path }))
  // Copy the store with the raw keys last, so that its time record overwrites that of the other store.
  const copies = yield* Effect.forEach(stores.toReversed(), (store) =>
    fill(join(stage.path, "store"), (to) => copyStore(store, to))
  )
  // Copy the scheduler's time records, so that time continues as if the source were opened. They may be lost or
  // outdated, so the time is also raised above all copied timestamps afterwards.
  yield* fill(join(stage.path, "scheduler"), function* (to) {
    for (const { scheduler } of stores) {
      const rows = [...scheduler.rows].filter(([name]) => timeRecords.includes(name))
      if (rows.length === timeRecords.length) for (const [, row] of rows) to.default.put(...row)
      yield
    }
  })
  const reached = [...copies.map(({ newestTs }) => newestTs), ...stores.map(({ scheduler }) => timestampIn(scheduler))]
  const now = yield* raiseTime(
    stage.path,
    reached.reduce((a, b) => BigInts.max(a, b))
  )
  yield* fill(join(stage.path, "scheduler"), function* (to) {
    for (const { scheduler } of stores) {
      for (const [name, row] of scheduler.rows) if (scheduler.isWhole && keptRecords.test(name)) to.default.put(...row)
      yield
    }
    // Let the history start now, so that clients refuse to read the past: lost old versions are not reported as losses.
    to.default.put(Buffer.from(backupRecords + historyStartName(KEYSPACE_ID_DEFAULT)), Buffer.from(String(now)))
    // The copy replaces a database that has served, so it must start although it has never used that database's archive.
    to.default.put(Buffer.from(`${backupRecords}served`), Buffer.from("salvaged"))
  })
  return {
    stage,
    losses: copies.flatMap(({ losses }) => losses),
    unverified: copies.flatMap(({ unverified }) => unverified),
    unverifiedRecords: stores.map(doubtOfRecords).find((doubt) => doubt !== undefined),
    notes: stores.flatMap(notesOn)
  }
})
