import type { metapb } from "@reefkv/wire"
import type { Registration } from "../disk/register.ts"

/**
 * This run of the store, as its heartbeats report it. The mark rises before a heartbeat if the log was written since the last
 * one. So a copy of the directory has a lower mark if it lacks a vote or an entry from before the last heartbeat.
 */
export class Run {
  /** The mark in this report is durable. */
  report: metapb.StoreRun
  isWitnessed: boolean
  /** The store has started without its scheduler, and sends no heartbeats before it has registered: see disk/startAlone.ts. */
  isAlone = false
  /** The log was written since the mark last rose. */
  hasAppended = false
  /** A heartbeat waits until this pass has written the next mark. */
  isMarkDue = false

  constructor({ isWitnessed, run }: Registration) {
    this.report = run
    this.isWitnessed = isWitnessed
  }

  get next(): metapb.StoreRun {
    return { ...this.report, steps: this.report.steps + 1 }
  }
  /** `next` is durable, and with it all earlier appends. */
  onMarked(): void {
    this.report = this.next
    this.hasAppended = false
    this.isMarkDue = false
  }
  /** True if an older copy of the directory was put back after the peer got its id. */
  hasForgotten(peerId: number): boolean {
    return peerId < this.report.forgottenBelow
  }
}
