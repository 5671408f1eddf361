/**
 * Tracks what a guest must report to the directory's next owner: unanswered raw writes, transactions with locks, and
 * reads of old versions. A guest is a process that uses a shared directory through the process that owns it.
 */

import type { BatchedReply, BatchedRequest } from "@reefkv/client"
import { RecentUses } from "@reefkv/storage"
import { type pdpb, TIMESTAMP_MAX } from "@reefkv/wire"
import type { Registration, WriteHeader, WriteOutcome } from "../protocol/messages.ts"

/**
 * The maximum number of tracked transactions; the least recently active are dropped. An untracked transaction may have
 * to run again after a change of owner.
 */
const transactionsMax = 16_384
/** Read timestamps are recorded in batches at this interval, so that a single read costs only a comparison. */
const noteReadsEveryMs = 100

export class InFlight {
  /** The id of the guest's lock file (guestLock.ts). Without an id, the owner does not record the guest's writes. */
  id: string | undefined
  private readonly nowMs: () => number
  private readonly historyMs: () => number
  /**
   * The callbacks of the unanswered writes, by ascending write number. The clients' `openCallsMax` bounds their number.
   */
  private readonly writes = new Map<number, (outcome: WriteOutcome) => void>()
  private nextWrite = 1
  private readonly transactions = new Set<bigint>()
  private readonly reads = new RecentUses()
  private oldestRead = TIMESTAMP_MAX
  private readAtMs = 0
  private notedAtMs = 0

  constructor(nowMs: () => number, historyMs: () => number) {
    this.nowMs = nowMs
    this.historyMs = historyMs
  }

  /**
   * Registers a raw write, and returns its header. `onOutcome` is called only if the write is still unanswered when
   * `settle` is called after a change of owner.
   */
  beginWrite(onOutcome: (outcome: WriteOutcome) => void): WriteHeader {
    const write = this.nextWrite++
    this.writes.set(write, onOutcome)
    return { write, oldestOpen: this.writes.keys().next().value ?? write }
  }

  /** Removes an answered write. Returns false if it had already ended. */
  endWrite(write: number): boolean {
    return this.writes.delete(write)
  }

  onRequest(request: BatchedRequest): void {
    switch (request.case) {
      case "get":
      case "batchGet":
      case "scan":
        this.onRead(request.value.version)
        return
      case "read":
        if (request.value.version !== 0n) this.onRead(request.value.version)
        return
      case "prewrite":
      case "pessimisticLock":
      case "txnHeartBeat":
        this.onLocking(request.value.startVersion)
    }
  }

  /**
   * Stops tracking a transaction once it is committed or rolled back, because any process can then resolve its locks.
   */
  onReply(request: BatchedRequest, reply: BatchedReply | undefined): void {
    if (reply?.case === "read" && reply.value.version !== 0n) this.onRead(reply.value.version)
    const isCommitted =
      (reply?.case === "prewrite" && reply.value.onePcCommitTs !== 0n) ||
      (reply?.case === "commit" && reply.value.regionError === undefined && reply.value.error === undefined)
    if (request.case === "batchRollback" || (isCommitted && (request.case === "prewrite" || request.case === "commit")))
      this.transactions.delete(request.value.startVersion)
  }

  /** Adds the reads that this process's own store has reported at `atMs`. */
  addReads(uses: ReadonlyArray<pdpb.TimestampUse>, atMs: number): void {
    for (const { ageMs, ts } of uses) this.reads.note(ts, atMs - ageMs, this.historyMs())
  }

  /** Builds the registration for a new owner. Call it before sending any request to that owner. */
  registration(lastOwner: Registration["lastOwner"]): Registration {
    const { id, nextWrite } = this
    this.noteReads()
    const reads = this.reads.note(undefined, this.nowMs(), this.historyMs())
    return {
      id,
      lastOwner,
      nextWrite,
      lostWrites: [...this.writes.keys()],
      transactions: [...this.transactions],
      reads
    }
  }

  /**
   * Ends the writes with the outcomes that the new owner has reported. A write without an entry in `outcomes` ends as
   * `unknown`.
   */
  settle(writes: Iterable<number> = [...this.writes.keys()], outcomes: ReadonlyArray<WriteOutcome> = []): void {
    for (const [i, write] of [...writes].entries()) {
      const onOutcome = this.writes.get(write)
      this.writes.delete(write)
      onOutcome?.(outcomes[i] ?? "unknown")
    }
  }

  private onLocking(startTs: bigint): void {
    this.transactions.delete(startTs)
    this.transactions.add(startTs)
    if (this.transactions.size > transactionsMax) this.transactions.delete(this.transactions.values().next().value!)
  }

  private onRead(ts: bigint): void {
    const nowMs = this.nowMs()
    if (nowMs - this.notedAtMs >= noteReadsEveryMs) {
      this.noteReads()
      this.notedAtMs = nowMs
    }
    this.readAtMs = nowMs
    if (ts < this.oldestRead) this.oldestRead = ts
  }

  private noteReads(): void {
    if (this.oldestRead !== TIMESTAMP_MAX) this.reads.note(this.oldestRead, this.readAtMs, this.historyMs())
    this.oldestRead = TIMESTAMP_MAX
  }
}
