/** Counters and histograms of the scheduler's port since its start. http/metrics.ts exports them as metrics. */
import { Histogram } from "@reefkv/core"
import type { Binding } from "@reefkv/rpc"
import type { StoreId } from "@reefkv/wire"
import type { ProcessEvent } from "../events/ProcessEvent.ts"

/** A histogram of request durations, with buckets from 0.5 ms to 2 s, as in PD. */
const requestHistogram = (): Histogram => new Histogram({ firstMs: 0.5, buckets: 13 })
/** A histogram of operator durations, with buckets from 0.5 s to about an hour. */
const operatorHistogram = (): Histogram => new Histogram({ firstMs: 500, buckets: 13 })

/** PD's words for how an operator ended. */
const outcomes = { success: "finish", timeout: "timeout", cancelled: "cancel", replaced: "replace" } as const

export class PdCounts {
  readonly monotonicMs: () => number
  /**
   * The durations of timestamp requests. An allocation that did not wait is recorded as 0, because reading the clock
   * would take longer than the allocation.
   */
  readonly tso: Histogram = requestHistogram()
  /** The durations of unary calls, by the path of the method. */
  readonly calls: Map<string, Histogram> = new Map()
  readonly heartbeats: Map<StoreId, { ok: number; err: number }> = new Map()
  /** The event counts and durations of operators, by operator name, such as `balance-leader`. */
  readonly operators: Map<string, { readonly events: Map<string, number>; readonly durations: Histogram }> = new Map()

  constructor(monotonicMs: () => number) {
    this.monotonicMs = monotonicMs
  }

  onHeartbeat(storeId: StoreId, status: "ok" | "err"): void {
    const counts = this.heartbeats.get(storeId) ?? { ok: 0, err: 0 }
    counts[status]++
    this.heartbeats.set(storeId, counts)
  }

  onEvent(event: ProcessEvent): void {
    if (event.type !== "OperatorStarted" && event.type !== "OperatorEnded") return
    const counts = this.operators.getOrInsertComputed(event.desc, () => ({
      events: new Map(),
      durations: operatorHistogram()
    }))
    const name = event.type === "OperatorStarted" ? "create" : outcomes[event.outcome]
    counts.events.set(name, (counts.events.get(name) ?? 0) + 1)
    if (name === "finish" && event.type === "OperatorEnded") counts.durations.observe(event.elapsedMs)
  }

  /**
   * Wraps a unary binding so that the time until its response is recorded. Streaming bindings are returned unchanged.
   */
  timed(binding: Binding): Binding {
    if (binding.kind !== "unary") return binding
    const durations = requestHistogram()
    this.calls.set(binding.path, durations)
    const start: typeof binding.start = (request, reply, call) => {
      const startedMs = this.monotonicMs()
      const end = (): void => durations.observe(this.monotonicMs() - startedMs)
      const timedReply: typeof reply = {
        send: (response) => {
          end()
          reply.send(response)
        },
        fail: (code, message) => {
          end()
          reply.fail(code, message)
        }
      }
      return binding.start(request, timedReply, call)
    }
    return { ...binding, start }
  }
}
