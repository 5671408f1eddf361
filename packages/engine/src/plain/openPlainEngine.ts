/** Wraps a plain engine in an `EngineService`, and guarantees the order of calls that PlainEngine.ts describes. */
import { readdirSync, statfsSync, statSync } from "node:fs"
import { join } from "node:path"
import { codeOf, messageOf } from "@reefkv/base"
import { Effect, type Scope, Semaphore } from "effect"
import { allFamilies } from "../ColumnFamily.ts"
import type { EngineService, EngineStats, KeyRange, RangeEstimate, ReadView } from "../Engine.ts"
import { closedError, EngineError, type EngineErrorReason } from "../EngineError.ts"
import type { StoreFiles } from "../EngineFactory.ts"
import { SizeEstimate } from "../SizeEstimate.ts"
import { sizeSource } from "../sizeSource.ts"
import type { WriteBatch } from "../WriteBatch.ts"
import { changesOf } from "./families.ts"
import { type DefinedEngine, type EngineSnapshot, type PlainEngine, writeNow } from "./PlainEngine.ts"
import { type Guard, PlainView } from "./PlainView.ts"

const noKey = new Uint8Array(0)
const reasons: Readonly<Record<string, EngineErrorReason>> = {
  ENOSPC: "disk-full",
  EDQUOT: "disk-full",
  EROFS: "read-only",
  EACCES: "read-only"
}

const errorOf = (kind: string, path: string, what: string, cause: unknown): EngineError => {
  if (cause instanceof EngineError) return cause
  const message = `${what} of the engine "${kind}" failed: ${messageOf(cause)}`
  return new EngineError({ reason: reasons[String(codeOf(cause))] ?? "io", message, path, cause })
}

/** The size of a file or folder. The engine's threads can delete files during the walk, and those count as 0. */
const bytesIn = (path: string): number => {
  try {
    const stats = statSync(path)
    if (stats.isDirectory()) return readdirSync(path).reduce((sum, name) => sum + bytesIn(join(path, name)), 0)
    // Count only allocated blocks, because a memory-mapped file can be sparse.
    return Math.min(stats.size, stats.blocks * 512 || stats.size)
  } catch (error) {
    if (codeOf(error) === "ENOENT") return 0
    throw error
  }
}

class PlainService implements EngineService {
  readonly kind: string
  readonly hasRawFamilies = true
  readonly latest: PlainView
  private readonly engine: PlainEngine
  private readonly durable: boolean
  private readonly directory: string
  private readonly sizes: SizeEstimate
  private readonly snapshots = new Map<ReadView, EngineSnapshot>()
  private readonly oneSync = Semaphore.makeUnsafe(1)
  /**
   * The number of writes. It starts at 1 so that the first sync is not skipped: a killed process may have left writes
   * that are visible but not synced.
   */
  private writes = 1
  private syncedWrites = 0
  private isClosed = false
  /**
   * A failed write may be half applied, and a second fsync can succeed although the first has lost data. So after
   * either failure, all later calls fail.
   */
  private failure: EngineError | undefined
  private failedSync: EngineError | undefined

  constructor({ durable, kind }: DefinedEngine, engine: PlainEngine, directory: string) {
    this.kind = kind
    this.durable = durable
    this.engine = engine
    this.directory = directory
    this.latest = new PlainView(engine, this.guard)
    const source = sizeSource(this.latest)
    this.sizes = new SizeEstimate(source, Math.max(1, durable ? bytesIn(directory) : 0), { hasRawFamilies: true })
    const empty = allFamilies.filter((cf) => cf !== "raft" && source.firstKey(cf, noKey) === undefined)
    this.sizes.note(empty.map((cf) => ({ type: "deleteFrom", cf, start: noKey })))
  }

  private readonly guard: Guard = (what, call) => {
    if (this.isClosed) throw closedError("engine", this.directory)
    if (this.failure !== undefined) throw this.failure
    try {
      return call()
    } catch (cause) {
      throw errorOf(this.kind, this.directory, what, cause)
    }
  }

  private fail(what: string, cause: unknown): EngineError {
    const error = errorOf(this.kind, this.directory, what, cause)
    if (error.reason === "closed") return error
    if (what === "sync" && this.failure === undefined) this.failedSync = error
    this.failure ??= error
    return error
  }

  readonly syncFailure = (): EngineError | undefined => this.failedSync

  readonly snapshot: EngineService["snapshot"] = Effect.acquireRelease(
    Effect.try({
      try: () => {
        const snapshot = this.guard("snapshot", () => this.engine.snapshot())
        const view: ReadView = new PlainView(snapshot, (what, call) => {
          if (!this.snapshots.has(view)) throw closedError("snapshot", this.directory)
          return this.guard(what, call)
        })
        this.snapshots.set(view, snapshot)
        return view
      },
      catch: (cause) => errorOf(this.kind, this.directory, "snapshot", cause)
    }),
    (view) => this.release(view)
  )

  private release(view: ReadView): Effect.Effect<void> {
    return Effect.sync(() => {
      const snapshot = this.snapshots.get(view)
      this.snapshots.delete(view)
      try {
        snapshot?.close?.()
      } catch (cause) {
        throw errorOf(this.kind, this.directory, "closing a snapshot", cause)
      }
    })
  }

  readonly write = (batch: WriteBatch, options: { readonly sync: boolean }): Effect.Effect<void, EngineError> =>
    Effect.suspend(() => {
      if (this.latest.openScans > 0) throw new Error("write during a scan of the latest state")
      const ops = batch.takeOps()
      const changes = changesOf(ops)
      try {
        this.guard("write", () => {
          if (changes.length === 0) return
          writeNow(this.engine, changes)
          this.writes++
        })
      } catch (cause) {
        return Effect.fail(this.fail("write", cause))
      }
      this.sizes.note(ops)
      return options.sync ? this.sync : Effect.void
    })

  readonly sync: EngineService["sync"] = Effect.suspend(() =>
    this.isClosed ? Effect.fail(closedError("engine", this.directory)) : this.syncUpTo(this.writes)
  )

  /**
   * Makes the first `wanted` writes durable. Callers that are waiting at the same time share the next sync. A running
   * sync cannot be interrupted, because the engine's promise cannot be cancelled.
   */
  private syncUpTo(wanted: number): Effect.Effect<void, EngineError> {
    const sync = Effect.tryPromise({
      try: async () => {
        if (this.failure !== undefined) throw this.failure
        if (this.syncedWrites >= wanted) return
        const { writes } = this
        await this.engine.sync()
        this.syncedWrites = writes
      },
      catch: (cause) => this.fail("sync", cause)
    })
    return this.oneSync.withPermit(Effect.uninterruptible(sync))
  }

  readonly approximateSize = (range: KeyRange): RangeEstimate => this.guard("scan", () => this.sizes.estimate(range))

  readonly stats = (): EngineStats =>
    this.guard("measuring the files", () => {
      const device = this.durable ? statfsSync(this.directory) : undefined
      return {
        kind: this.kind,
        sizeBytes: this.durable ? bytesIn(this.directory) : this.sizes.estimate({ start: noKey, end: noKey }).bytes,
        capacityBytes: device && device.blocks * device.bsize,
        availableBytes: device && device.bavail * device.bsize,
        openSnapshots: this.snapshots.size
      }
    })

  /**
   * Closes the open snapshots and syncs. Afterwards no call to the engine is running, and this service makes no further
   * call.
   */
  readonly finish: Effect.Effect<void> = Effect.suspend(() => {
    this.isClosed = true
    // Sync only after a write: opening a directory just to inspect it must not change its files.
    const hasWritten = this.writes > 1 && this.failure === undefined
    const last = hasWritten ? Effect.orDie(this.syncUpTo(this.writes)) : this.oneSync.withPermit(Effect.void)
    const end = Effect.map(last, () => {
      this.failure ??= closedError("engine", this.directory)
    })
    // A snapshot that fails to close must not prevent the later steps.
    return [...this.snapshots.keys()].reduceRight((later, view) => Effect.ensuring(this.release(view), later), end)
  })
}

export const openPlainEngine = (
  defined: DefinedEngine,
  files: StoreFiles
): Effect.Effect<EngineService, EngineError, Scope.Scope> => {
  const failed = (what: string) => (cause: unknown) => errorOf(defined.kind, files.directory, what, cause)
  const opened = Effect.acquireRelease(
    Effect.tryPromise({ try: () => defined.openPlain(files), catch: failed("open") }),
    (engine) => Effect.orDie(Effect.tryPromise({ try: async () => engine.close(), catch: failed("close") }))
  )
  return Effect.flatMap(opened, (engine) =>
    Effect.acquireRelease(
      Effect.try({ try: () => new PlainService(defined, engine, files.directory), catch: failed("open") }),
      (service) => service.finish
    )
  )
}
