/**
 * The tracing code that clients and servers share: the header `traceparent` of W3C Trace Context, and a rate limit that
 * bounds the overhead of tracing.
 */
import { Tracer } from "effect"

/** The headers with which a server can add its spans below `span`. */
export const traceHeaders = ({ spanId, traceId }: Tracer.Span): { readonly traceparent: string } => ({
  traceparent: `00-${traceId}-${spanId}-01`
})

/** Parses a `traceparent` header. Returns undefined unless the header is valid and the trace is sampled. */
export const parseTraceparent = (header: string): Tracer.ExternalSpan | undefined => {
  const [, traceId, spanId] = /^00-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f][13579bdf]$/.exec(header) ?? []
  return traceId === undefined || spanId === undefined
    ? undefined
    : Tracer.externalSpan({ traceId, spanId, sampled: true })
}

export class TraceLimit {
  private readonly perSecondMax: number
  private second = 0
  private inSecond = 0

  constructor(perSecondMax: number) {
    this.perSecondMax = perSecondMax
  }

  /** Counts a trace that begins in this second. Returns false if the trace exceeds the limit. */
  allows(second: number): boolean {
    if (second !== this.second) this.inSecond = 0
    this.second = second
    return ++this.inSecond <= this.perSecondMax
  }
}
