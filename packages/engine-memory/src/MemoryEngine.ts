/**
 * The Engine in memory: one tree per column family; a snapshot is a clone of the trees. All data is lost with the process. A
 * MemoryDisk keeps the data over a simulated crash or restart.
 */

import { allFamilies, CachedReads, closedError, Engine, EngineError, type EngineService } from "@reefkv/engine"
import { Effect, Layer } from "effect"
import { CorruptibleView } from "./CorruptibleView.ts"
import { kind } from "./kind.ts"
import type { MemoryDisk } from "./MemoryDisk.ts"
import { rangeSums } from "./rangeSums.ts"
import { TreesView } from "./TreesView.ts"
import { applyOps, cloneTrees, emptyTrees, type Trees } from "./trees.ts"

export interface MemoryEngineOptions {
  /** The simulated disk. Without one, all data is lost when the engine is closed. */
  readonly disk?: MemoryDisk | undefined
}

export interface MemoryEngineHandle extends EngineService {
  /** Closes the engine, after which every call throws or fails with reason "closed". A second close does nothing. */
  readonly close: () => void
}

export const makeMemoryEngine = (options: MemoryEngineOptions = {}): MemoryEngineHandle => {
  const disk = options.disk
  const opened = disk?.openTrees()
  const trees = opened?.trees ?? emptyTrees()
  const generation = opened?.generation ?? 0
  const dataTrees = [trees.default, trees.lock, trees.write, trees.raw, trees.raw_lock, trees.raw_write]
  let closed = false
  let openSnapshots = 0

  const crashed = () => disk !== undefined && disk.refusal(generation)?.reason === "closed"
  const checkRead = (): void => {
    if (closed) throw closedError("engine")
    const refusal = disk?.readRefusal(generation)
    if (refusal !== undefined) throw refusal
  }
  const checkWrite = (): EngineError | undefined => (closed ? closedError("engine") : disk?.refusal(generation))
  const viewOf = (of: Trees, check: () => void): TreesView =>
    disk === undefined ? new TreesView(of, check) : new CorruptibleView(of, check, disk.rot)
  const treesView = viewOf(trees, checkRead)
  // Use the read cache even in memory: it finds the rows of a transactional read with one lookup, instead of searching
  // three trees.
  const latest = new CachedReads(treesView, checkRead)

  const write: EngineService["write"] = (batch, { sync }) =>
    Effect.suspend(() => {
      const refusal = checkWrite()
      if (refusal !== undefined) return Effect.fail(refusal)
      if (latest.scanning > 0 || treesView.scanning > 0)
        throw new Error("Engine.write inside a scan of the latest state")
      const ops = batch.takeOps()
      const damage = disk?.rot.refusalOf(ops, trees)
      if (damage !== undefined) return Effect.fail(damage)
      applyOps(trees, ops)
      latest.onWrite(ops)
      if (disk !== undefined) {
        disk.written(ops)
        if (sync) disk.syncedAs(trees)
      }
      return Effect.void
    })

  const sync = Effect.suspend(() => {
    const refusal = checkWrite()
    if (refusal !== undefined) return Effect.fail(refusal)
    disk?.syncedAs(trees)
    return Effect.void
  })

  const openView = Effect.suspend(() => {
    if (closed || crashed()) return Effect.fail(closedError("engine"))
    let released = false
    openSnapshots++
    const view = viewOf(cloneTrees(trees), () => {
      if (released) throw new EngineError({ reason: "closed", message: "the snapshot is released" })
      checkRead()
    })
    const release = () => {
      released = true
      openSnapshots--
    }
    return Effect.succeed({ view, release })
  })

  return {
    kind,
    hasRawFamilies: true,
    latest,
    snapshot: Effect.map(
      Effect.acquireRelease(openView, ({ release }) => Effect.sync(release)),
      ({ view }) => view
    ),
    write,
    sync,
    approximateSize: (range) => {
      checkRead()
      return rangeSums(dataTrees, range)
    },
    stats: () => {
      checkRead()
      let sizeBytes = 0
      for (const cf of allFamilies) sizeBytes += trees[cf].bytes
      return { kind, sizeBytes, capacityBytes: undefined, availableBytes: undefined, openSnapshots }
    },
    close: () => {
      closed = true
    }
  }
}

export const MemoryEngine = {
  layer: (options: MemoryEngineOptions = {}): Layer.Layer<Engine> =>
    Layer.effect(
      Engine,
      Effect.acquireRelease(
        Effect.sync(() => makeMemoryEngine(options)),
        (engine) => Effect.sync(engine.close)
      )
    )
}
