/** Sends one snapshot, outside the store's loop. It ends when the receiver answers, the transfer stalls, or the loop abandons it. */
import type { EngineService } from "@reefkv/engine"
import type { metapb, RegionId, raft_serverpb, StoreId } from "@reefkv/wire"
import { Effect, Exit, Scope, Stream } from "effect"
import type { Snapshot } from "../../../raft/types.ts"
import type { StoreConfig } from "../../contract/StoreConfig.ts"
import type { TransportError, TransportService } from "../../contract/Transport.ts"
import { totalBytes } from "./format.ts"
import { generateSnapshot } from "./generate.ts"
import { StallTimer } from "./StallTimer.ts"
import { firstSpoolId, Spool, type SpoolError } from "./spool.ts"
import { SnapshotAbandoned, type Transfer } from "./Transfer.ts"

/**
 * A chunk is sent after this much time was spent on it, even if it is not full. The time is short so that the
 * receiver's timeout does not expire.
 */
const chunkWorkMsMax = 1_000

export interface SendSnapshotTask {
  readonly regionId: RegionId
  readonly toStoreId: StoreId
  /** Builds the first message of the stream, after the snapshot was made. */
  readonly head: (snapshot: Snapshot) => raft_serverpb.RaftMessage
  /** See `generateSnapshot`. */
  readonly wasCleared: (region: metapb.Region) => boolean
  /** See `generateSnapshot`. */
  readonly regionBytes?: number
  readonly transfer: Transfer
}

export type SendSnapshotError = SpoolError | TransportError

/**
 * Creates a store's function for sending snapshots. That function returns the size of the keys and values that it has
 * sent.
 */
export const snapshotSender = (config: StoreConfig, engine: EngineService, transport: TransportService) => {
  let nextSpoolId = firstSpoolId
  return Effect.fnUntraced(function* (
    task: SendSnapshotTask
  ): Effect.fn.Return<number, SendSnapshotError, Scope.Scope> {
    const { transfer } = task
    const viewScope = yield* Scope.fork(yield* Effect.scope)
    const startChunk = () => {
      const dueMs = transfer.nowMs() + Math.min(chunkWorkMsMax, config.snapshotTimeoutMs / 4)
      return () => transfer.nowMs() >= dueMs
    }
    const generate = generateSnapshot(engine, task.regionId, config, task.wasCleared, startChunk, task.regionBytes)
    const made = yield* Scope.provide(generate, viewScope)
    transfer.index = made.snapshot.metadata.index
    transfer.estimatedBytes = made.estimatedBytes
    const spool = new Spool(engine, made, {
      id: nextSpoolId++,
      diskReserveBytes: config.diskReserveBytes,
      release: Scope.close(viewScope, Exit.void)
    })
    yield* Effect.addFinalizer(() => spool.drop)

    const timer = new StallTimer(config.snapshotTimeoutMs, transfer.nowMs)
    const onSent = (bytes: number): void => {
      transfer.sentBytes += bytes
      timer.onProgress()
    }
    // The transport reports a failure to read the chunks as a transport error. Keep the original error, because the
    // store must detect damage.
    let unreadable: SpoolError | undefined
    const chunks = spool.chunks.pipe(
      // `Stream.tap` would add Effect's concurrent mapping to the code that every embedded store loads.
      Stream.map((chunk) => {
        timer.onProgress()
        return chunk
      }),
      Stream.mapError((error) => {
        unreadable = error
        return error
      })
    )
    const sending = transport.sendSnapshot(task.toStoreId, task.head(made.snapshot), chunks, onSent)
    yield* Effect.raceAllFirst([
      Effect.mapError(sending, (error) => unreadable ?? error),
      Effect.flatMap(timer.expired, (message) => Effect.fail(new SnapshotAbandoned({ message }))),
      Effect.andThen(spool.fill, Effect.never),
      transfer.abandoned
    ])
    return totalBytes(made.sent)
  }, Effect.scoped)
}
