import type { metapb } from "@reefkv/wire"
import type { Registration } from "../disk/register.ts"

/**
 * The current run of the store, as its heartbeats report it, including the directory's mark (disk/mark.ts). The mark is
 * raised before a heartbeat if the Raft log was written since the previous heartbeat. So a copy of the directory that
 * lacks a vote or an entry from before the last heartbeat has a lower mark than the scheduler knows.
 */
export class Run {
  /** The run as heartbeats report it. Its mark is always durable already. */
  report: metapb.StoreRun
  isWitnessed: boolean
  /** True if the log was written since the mark was last raised. */
  hasAppended = false
  /** True if this pass must write the next mark, because a heartbeat is waiting for it. */
  isMarkDue = false

  constructor({ isWitnessed, run }: Registration) {
    this.report = run
    this.isWitnessed = isWitnessed
  }

  get next(): metapb.StoreRun {
    return { ...this.report, steps: this.report.steps + 1 }
  }
  /** Called when the mark `next` is durable, and with it all earlier appends. */
  onMarked(): void {
    this.report = this.next
    this.hasAppended = false
    this.isMarkDue = false
  }
  /**
   * True if the peer may have lost votes or entries, because the directory was replaced by an older copy after the peer
   * got its id.
   */
  hasForgotten(peerId: number): boolean {
    return peerId < this.report.forgottenBelow
  }
}
