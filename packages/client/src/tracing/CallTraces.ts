/**
 * Creates a span for each sampled call of the client, which covers all its attempts. The stores add child spans,
 * because a traced call carries W3C's `traceparent` in its metadata. BatchCommands has no metadata for single requests,
 * so a traced request is sent as a separate call.
 */
import { TraceLimit } from "@reefkv/rpc"
import { type Clock, Context, Exit, Option, type Random, type Tracer } from "effect"
import type { KvError } from "../contract/KvError.ts"

export interface TracingOptions {
  /**
   * The URL at which an OpenTelemetry collector accepts traces as OTLP over HTTP, such as
   * `http://127.0.0.1:4318/v1/traces`.
   */
  readonly url: string
  /** The share of calls that are traced, from 0 to 1. Default 0.01; at most 100 a second. */
  readonly ratio?: number
}

const defaultRatio = 0.01
export const tracesPerSecondMax = 100

export class CallTraces {
  private readonly tracer: Tracer.Tracer
  private readonly ratio: number
  private readonly clock: Clock.Clock
  private readonly random: (typeof Random.Random)["Service"]
  private readonly limit = new TraceLimit(tracesPerSecondMax)

  constructor(
    tracer: Tracer.Tracer,
    ratio = defaultRatio,
    clock: Clock.Clock,
    random: (typeof Random.Random)["Service"]
  ) {
    this.tracer = tracer
    this.ratio = ratio
    this.clock = clock
    this.random = random
  }

  /** Starts the span of a call, or returns undefined if the call is not sampled. */
  begin(name: string): Tracer.Span | undefined {
    if (this.random.nextDoubleUnsafe() >= this.ratio) return undefined
    const startTime = this.clock.currentTimeNanosUnsafe()
    if (!this.limit.allows(Number(startTime / 1_000_000_000n))) return undefined
    return this.tracer.span({
      name,
      parent: Option.none(),
      annotations: Context.empty(),
      links: [],
      startTime,
      kind: "client",
      root: true,
      sampled: true
    })
  }

  end(span: Tracer.Span, attempts: number, error: KvError | undefined): void {
    span.attribute("reefkv.attempts", attempts)
    span.end(this.clock.currentTimeNanosUnsafe(), error === undefined ? Exit.void : Exit.fail(error))
  }
}
