/**
 * Spans of requests whose client traces them, in the client's trace: one for the request, and below it one for each
 * step of its write.
 *
 *   raw_put ─┬ propose    from the arrival until the write to the Raft log begins
 *            ├ sync       the write to the log of the leader, with its sync
 *            ├ replicate  until a majority has the entry
 *            └ apply      until the data is written, and the client can be answered
 *
 * The client decides which requests are traced: `traceparent` (W3C Trace Context) is in the metadata of their calls.
 */
import type { WriteTrace } from "@reefkv/core"
import { type Call, parseTraceparent, TraceLimit } from "@reefkv/rpc"
import type { StorageClocks } from "@reefkv/storage"
import { Context, Exit, Option, type Tracer } from "effect"

/**
 * The most requests per second that get spans. Further requests are served without spans, even if their clients trace
 * them.
 */
export const tracesPerSecondMax = 200

export interface RequestTrace {
  readonly parent: Tracer.ExternalSpan
  readonly write: WriteTrace
}

const steps: ReadonlyArray<readonly [string, keyof WriteTrace]> = [
  ["propose", "appendMs"],
  ["sync", "appendedMs"],
  ["replicate", "committedMs"],
  ["apply", "appliedMs"]
]

export class RequestTraces {
  private readonly tracer: Tracer.Tracer
  private readonly clocks: StorageClocks
  private readonly nowMs: () => number
  private readonly limit = new TraceLimit(tracesPerSecondMax)

  /** `nowMs` is the wall clock, which spans use for their times. */
  constructor(tracer: Tracer.Tracer, clocks: StorageClocks, nowMs: () => number) {
    this.tracer = tracer
    this.clocks = clocks
    this.nowMs = nowMs
  }

  /**
   * Starts a trace for a call. Returns undefined if the client does not trace the call, or if the rate limit is
   * reached.
   */
  begin(call: Call): RequestTrace | undefined {
    const header = call.metadata("traceparent")
    const parent = header === undefined ? undefined : parseTraceparent(header)
    if (parent === undefined) return undefined
    if (!this.limit.allows(this.clocks.nowSeconds())) return undefined
    return { parent, write: { appendMs: 0, appendedMs: 0, committedMs: 0, appliedMs: 0 } }
  }

  /**
   * Emits the spans of a request that has been answered. `type` is the method's name in /metrics, and `arrivedMs` is on
   * the monotonic clock.
   */
  end({ parent, write }: RequestTrace, type: string, arrivedMs: number): void {
    const monotonicMs = this.clocks.monotonicMs()
    const differenceMs = this.nowMs() - monotonicMs
    const at = (ms: number): bigint => BigInt(Math.round((ms + differenceMs) * 1_000)) * 1_000n
    const span = (name: string, of: Tracer.AnySpan, kind: Tracer.SpanKind, startMs: number): Tracer.Span =>
      this.tracer.span({
        name,
        parent: Option.some(of),
        annotations: Context.empty(),
        links: [],
        startTime: at(startMs),
        kind,
        root: false,
        sampled: true
      })
    const request = span(type, parent, "server", arrivedMs)
    let startMs = arrivedMs
    for (const [name, end] of steps) {
      const endMs = write[end]
      if (endMs === 0) continue
      span(name, request, "internal", startMs).end(at(endMs), Exit.void)
      startMs = endMs
    }
    request.end(at(monotonicMs), Exit.void)
  }
}
