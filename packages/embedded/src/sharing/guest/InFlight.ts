/** Tracks what a guest reports to the next owner: unanswered raw writes, transactions with locks, and reads of old versions. */

import type { BatchedReply, BatchedRequest } from "@reefkv/network-client/internal"
import { RecentUses } from "@reefkv/storage/internal"
import { TIMESTAMP_MAX } from "@reefkv/wire"
import type { Registration, WriteHeader, WriteOutcome } from "../protocol/messages.ts"

/** Only the most recently active transactions are tracked. Another one may have to run again after a takeover. */
const transactionsMax = 16_384
/** Reads are noted together, so that each one costs only a comparison. */
const noteReadsEveryMs = 100

export class InFlight {
  /** The id of the guest's lock file (guestLock.ts). Without an id, the owner does not record the guest's writes. */
  id: string | undefined
  private readonly nowMs: () => number
  private readonly historyMs: () => number
  /** The open writes by their number, in rising order. The clients' `openCallsMax` bounds them. */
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

  /** `onOutcome` is called only if the write is still open when the next owner answers the registration. */
  beginWrite(onOutcome: (outcome: WriteOutcome) => void): WriteHeader {
    const write = this.nextWrite++
    this.writes.set(write, onOutcome)
    return { write, oldestOpen: this.writes.keys().next().value ?? write }
  }

  /** False if the write has ended before. */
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

  /** Once a transaction is decided, any process can end it. */
  onReply(request: BatchedRequest, reply: BatchedReply | undefined): void {
    if (reply?.case === "read" && reply.value.version !== 0n) this.onRead(reply.value.version)
    const isCommitted =
      (reply?.case === "prewrite" && reply.value.onePcCommitTs !== 0n) ||
      (reply?.case === "commit" && reply.value.regionError === undefined && reply.value.error === undefined)
    if (request.case === "batchRollback" || (isCommitted && (request.case === "prewrite" || request.case === "commit")))
      this.transactions.delete(request.value.startVersion)
  }

  /** Call it before any request to the new owner. */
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

  /** Ends the writes. A write without an entry in `outcomes` has the outcome `unknown`. */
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
