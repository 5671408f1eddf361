/**
 * Sends a frozen memtable to the worker thread, in pieces.
 *
 * A flush commits in parts of 1 MiB, because one large commit would delay the syncs of the Raft log. Four rules hide a
 * partial flush from readers:
 *
 * 1. The memtable stays in memory until its last part is durable, and hides the rows that it replaces. An older
 *   snapshot uses a transaction that began before the first part.
 * 2. The journal is synced before the first part. After a crash, the engine flushes the whole memtable again.
 * 3. Each part records the memtable's last batch as `needed_batch`. If the journal ends before that batch, the store
 *   does not open.
 * 4. While `Engine.checkpoint` copies the file, a flush is one transaction, because the copy has no journal.
 */
import { allFamilies } from "@reefkv/engine"
import type { FileWorker } from "../FileWorker.ts"
import { failureOf, type WorkerAnswer } from "../workerProtocol.ts"
import type { NumberedMemTable } from "./NumberedMemTable.ts"
import { OpsWriter } from "./opsCodec.ts"

/** A piece keeps the calling thread busy for about a millisecond, and the worker for ten. */
const pieceBytes = 512 * 1024
/** One piece is written while the next one waits, so that the worker does not wait for the calling thread. */
const piecesAhead = 2
/** Syncs of the raft log wait behind the sync of a part. */
const piecesPerPart = 2

/**
 * Shared memory is freed only when both threads have collected it, and the worker rarely does. So flushes reuse the
 * same buffers.
 */
export const makePieceBuffers = (): ReadonlyArray<SharedArrayBuffer> =>
  Array.from({ length: piecesAhead }, () => new SharedArrayBuffer(pieceBytes + pieceBytes / 8))

export interface MemTableFlushOptions {
  readonly buffers: ReadonlyArray<SharedArrayBuffer>
  readonly worker: Pick<FileWorker, "request">
  readonly memtable: NumberedMemTable
  /** Asked before the end of each part. If it returns false, the transaction continues. */
  readonly mayCommitPart: () => boolean
  /** Called after each piece, with the share of the memtable that is written. */
  readonly onProgress: (share: number) => void
  /** Called once: the memtable is in the file and durable, or `failure` says why not. A failed flush can be retried. */
  readonly onEnd: (failure: Error | undefined) => void
}

interface Piece {
  readonly ops: Uint8Array
  /** The share of the memtable's keys in this piece and those before it. */
  readonly share: number
}

/** Each piece is valid until `piecesAhead` more are read. Its memory is shared with the worker, so sending it copies nothing. */
function* piecesOf({ buffers, memtable: { families } }: MemTableFlushOptions): Generator<Piece> {
  const writers = buffers.map((buffer) => new OpsWriter(buffer))
  const allKeys = allFamilies.reduce((sum, cf) => sum + families[cf].sorted.count, 0)
  let keys = 0
  let sent = 0
  let writer = writers[0]!
  for (const cf of allFamilies) {
    for (const { end, start } of families[cf].ranges.ranges) writer.deleteRange(cf, start, end)
    // The memtable is frozen, so its leaves do not change between the pieces.
    const { leaves, writes } = families[cf].sorted
    for (const leaf of leaves) {
      for (const write of leaf) {
        if (writes.isForgotten(write)) continue
        writer.copy(cf, writes, write)
        keys++
        if (writer.length < pieceBytes) continue
        yield { ops: writer.written(), share: keys / allKeys }
        writer = writers[++sent % piecesAhead]!
        writer.reset()
      }
    }
  }
  yield { ops: writer.written(), share: 1 }
}

/** First deletes large ranges, in parts of their own. */
export const flushMemTable = (options: MemTableFlushOptions): void => {
  const { mayCommitPart, onEnd, onProgress, memtable, worker } = options
  const ranges = new OpsWriter()
  for (const cf of allFamilies)
    for (const { end, start } of memtable.families[cf].ranges.ranges) ranges.deleteRange(cf, start, end)
  const ops = ranges.written().slice()
  // Without a thread `request` answers before it returns, and each part would deepen the call stack.
  let isAsking = false
  let isDue = false
  const clear = (): void => {
    isDue = true
    while (isDue && !isAsking) {
      isDue = false
      isAsking = true
      if (ops.length > 0 && mayCommitPart())
        worker.request({ type: "clear", ops, partOf: memtable.lastBatch }, onCleared)
      else writePieces(options)
      isAsking = false
    }
  }
  const onCleared = (answer: WorkerAnswer): void => {
    if (answer.type === "failed") onEnd(failureOf(answer))
    else if (answer.hasMore !== true) writePieces(options)
    else {
      // Each `onProgress` ends a read transaction, so the write-ahead log is copied whole, and then used again from its beginning.
      onProgress(0)
      worker.request({ type: "checkpoint" }, (checkpoint) => {
        if (checkpoint.type === "failed") return onEnd(failureOf(checkpoint))
        onProgress(0)
        clear()
      })
    }
  }
  clear()
}

const writePieces = (options: MemTableFlushOptions): void => {
  const { mayCommitPart, onEnd, onProgress, memtable, worker } = options
  const pieces = piecesOf(options)
  let sent = 0
  let underWay = 0
  let isSending = false
  let hasEnded = false
  let allSent = false
  const end = (answer: WorkerAnswer) => {
    if (hasEnded) return
    hasEnded = true
    onEnd(failureOf(answer))
  }
  const send = () => {
    // Without a thread `request` answers before it returns, so this loop calls itself.
    if (isSending) return
    isSending = true
    while (!hasEnded && !allSent && underWay < piecesAhead) {
      const next = pieces.next()
      if (next.done === true) {
        allSent = true
        worker.request({ type: "commit", lastBatch: memtable.lastBatch }, end)
        break
      }
      const { ops, share } = next.value
      underWay++
      const isFirst = sent++ === 0
      const part = sent % piecesPerPart === 0 && mayCommitPart() ? { partOf: memtable.lastBatch } : {}
      worker.request({ type: "write", ops, isFirst, ...part }, (answer) => {
        underWay--
        if (answer.type === "failed") end(answer)
        if (hasEnded) return
        onProgress(share)
        send()
      })
    }
    isSending = false
  }
  send()
}
