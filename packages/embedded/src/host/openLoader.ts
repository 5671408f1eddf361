/**
 * Bulk-loads the engine of a new database while its store is closed, bypassing transactions and Raft. Only the
 * scheduler runs, to provide timestamps and to keep the records of the restore. This is safe because the store has a
 * single replica, and no program has used it yet. At its next start the store estimates the sizes of its regions from
 * the engine, and splits them.
 */

import { join } from "node:path"
import { KvError } from "@reefkv/client"
import type { LoadedFamilies } from "@reefkv/engine-sqlite"
import { MachineTime, makeSingleStoreScheduler } from "@reefkv/scheduler"
import { LoadedRows } from "@reefkv/storage"
import type { Item, pdpb } from "@reefkv/wire"
import { Memory } from "@reefkv/wire"
import { Effect, Exit, Layer } from "effect"
import { engineLayers } from "../directory/engines.ts"
import { changeFiles } from "../directory/fileErrors.ts"
import { load } from "../engines/builtIn.ts"
import { machineTime } from "../time/machineTime.ts"

/**
 * Opens the loader. The store must have been opened and closed once before. To continue an interrupted load, pass its
 * `commitTs` as `earlierTs`.
 */
export const openLoader = Effect.fnUntraced(function* (directory: string, earlierTs: bigint | undefined) {
  const problem = `cannot restore into ${directory}`
  const asked = Effect.mapError(
    (cause: { readonly message: string }) =>
      new KvError({ reason: "refused", message: `${problem}: ${cause.message}`, cause })
  )
  const engines = yield* engineLayers("sqlite", directory)
  const { BulkLoad } = yield* load(() => import("@reefkv/engine-sqlite"))
  const { cacheBytes } = yield* Memory
  const file = yield* Effect.acquireRelease(
    changeFiles(problem, () => new BulkLoad(join(directory, "store"), cacheBytes)),
    (opened, exit) => Effect.orDie(changeFiles(problem, () => opened.close({ checkpoint: Exit.isSuccess(exit) })))
  )
  const warn = (message: string) => process.emitWarning(`reefkv: ${message}`)
  const scheduler = yield* makeSingleStoreScheduler.pipe(
    Effect.provideContext(yield* asked(Layer.build(engines.scheduler))),
    Effect.provideService(MachineTime, yield* machineTime(warn)),
    asked
  )
  const { time } = scheduler
  yield* Effect.addFinalizer(() => time.close)
  yield* asked(time.ready)
  const timestamp = asked(scheduler.client.timestamp)
  const commitTs = earlierTs ?? (yield* timestamp)
  const rows = new LoadedRows(commitTs)
  const nowSeconds = (): number => Math.floor(time.nowMs() / 1_000)
  const change = (work: (families: LoadedFamilies) => void) => changeFiles(problem, () => file.write(work))
  return {
    clusterId: scheduler.clusterId,
    commitTs,
    timestamp,
    nowSeconds,
    limitMs: time.limitMs,
    raiseTimestamps: (above: bigint) => Effect.asVoid(asked(time.raise(above))),
    /**
     * Updates the records of the restore. The loaded keys are made durable first, because a record may say that they
     * are restored.
     */
    updateBackupState: (request: pdpb.UpdateBackupStateRequest) =>
      changeFiles(problem, () => file.commit()).pipe(
        Effect.andThen(asked(scheduler.updateBackupState(request))),
        Effect.map(({ records }) => records)
      ),
    /**
     * Writes items with distinct keys, and returns the number of live values. Expired values are stored too, so that
     * repeating the write gives the same rows.
     */
    write: Effect.fnUntraced(function* (kind: "txn" | "raw", items: ReadonlyArray<Item>, mayExist: boolean) {
      const now = nowSeconds()
      let stored = 0
      yield* change((families) => {
        for (const item of items) {
          if (kind === "txn") rows.txn(families, item, mayExist)
          else rows.raw(families, item)
          if (item.value !== undefined && (item.expiresAt === 0 || item.expiresAt > now)) stored++
        }
      })
      return stored
    }),
    /** Discards the writes since the last `updateBackupState`. */
    rollback: changeFiles(problem, () => file.rollback()),
    /**
     * Reads back the writes since the last `updateBackupState`, and fails if they differ. They must form one sorted
     * range of keys.
     */
    compare: change((families) => {
      if (!families.default.isAsWritten() || !families.write.isAsWritten())
        throw new Error("data.db does not return the rows that were written: check the disk")
    }),
    clear: change((families) => {
      families.default.clear()
      families.write.clear()
    }),
    countTxnKeys: changeFiles(problem, () => file.count("write"))
  }
})

export type Loader = Effect.Success<ReturnType<typeof openLoader>>
