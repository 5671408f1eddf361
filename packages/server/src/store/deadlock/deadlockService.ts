/**
 * `deadlock.Deadlock`: detects deadlocks between transactions that wait on different stores. All stores report their
 * lock waits to one store, the leader of the first region. That store responds only if a wait closes a cycle. Source:
 * tikv `src/server/lock_manager/deadlock.rs`.
 *
 * The response may be based on outdated waits. A transaction is then rolled back and retried unnecessarily.
 */
import type { RouterService } from "@reefkv/core"
import { type Binding, bidi, GrpcCode, type Inbound, type Sink } from "@reefkv/rpc"
import { lockWaitMsMax, WaitGraph } from "@reefkv/storage"
import { deadlock, EMPTY, services } from "@reefkv/wire"

/**
 * How long a report is kept. A lock wait ends after `lockWaitMsMax` at the latest, and a retried wait is reported anew.
 */
const reportLifeMs = 2 * lockWaitMsMax
/** The most reports that are kept, far more than clients have concurrent lock waits. The oldest are dropped first. */
const reportsMax = 100_000

const { DeadlockRequestType, DeadlockResponse } = deadlock

export interface DeadlockServiceParts {
  readonly router: Pick<RouterService, "regionByKey">
  readonly monotonicMs: () => number
}

export const deadlockBinding = ({ monotonicMs, router }: DeadlockServiceParts): Binding => {
  let waits = new ReportedWaits()
  const onRequest = (
    { entry, tp }: deadlock.DeadlockRequest,
    sink: Sink<deadlock.DeadlockResponse>
  ): "refused" | undefined => {
    if (router.regionByKey(EMPTY)?.role !== "leader") {
      waits = new ReportedWaits()
      sink.fail(GrpcCode.failedPrecondition, "this store does not lead the first region: another one finds deadlocks")
      return "refused"
    }
    if (entry === undefined) return undefined
    if (tp !== DeadlockRequestType.Detect) {
      waits.remove(entry)
      return undefined
    }
    const found = waits.add(entry, monotonicMs())
    if (found !== undefined) {
      const { deadlockKey, deadlockKeyHash, waitChain } = found
      // The receiver adds its own wait to the chain.
      sink.write(DeadlockResponse.create({ entry, deadlockKeyHash, deadlockKey, waitChain: waitChain.slice(0, -1) }))
    }
    return undefined
  }
  return bidi(services.Deadlock.methods.Detect, (sink): Inbound<deadlock.DeadlockRequest> => {
    let isOpen = true
    return {
      message: (request) => {
        if (isOpen) isOpen = onRequest(request, sink) !== "refused"
      },
      halfClosed: () => {
        if (isOpen) sink.end()
        isOpen = false
      },
      cancelled: () => {
        isOpen = false
      }
    }
  })
}

class ReportedWaits {
  /** The waits by `idOf`, in the order in which they were reported. */
  private readonly reports = new Map<string, { readonly entry: deadlock.WaitForEntry; readonly endsMs: number }>()
  private readonly graph = new WaitGraph()

  /** Records a wait. If the wait would close a cycle, returns the deadlock instead of recording the wait. */
  add(entry: deadlock.WaitForEntry, nowMs: number): ReturnType<WaitGraph["deadlockOf"]> {
    this.remove(entry)
    for (const { endsMs, entry: oldest } of this.reports.values()) {
      if (endsMs > nowMs && this.reports.size < reportsMax) break
      this.remove(oldest)
    }
    const found = this.graph.deadlockOf(entry)
    if (found !== undefined) return found
    this.reports.set(idOf(entry), { entry, endsMs: nowMs + reportLifeMs })
    this.graph.add(entry)
    return undefined
  }

  remove(entry: deadlock.WaitForEntry): void {
    const id = idOf(entry)
    const report = this.reports.get(id)
    if (report === undefined) return
    this.reports.delete(id)
    this.graph.remove(report.entry)
  }
}

/** Identifies a wait. The id includes the key, because one transaction can wait for another on several keys. */
export const idOf = ({ keyHash, txn, waitForTxn }: deadlock.WaitForEntry): string => `${txn} ${waitForTxn} ${keyHash}`
