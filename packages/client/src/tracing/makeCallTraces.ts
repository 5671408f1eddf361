/**
 * Sets up the tracing of a client from its options. The exporter is loaded lazily, so that clients without tracing
 * never load it.
 */
import { Clock, Effect, Random, type Scope } from "effect"
import { invalidArgument, type KvError } from "../contract/KvError.ts"
import { CallTraces, type TracingOptions } from "./CallTraces.ts"

export const makeCallTraces = Effect.fnUntraced(function* ({
  ratio,
  url
}: TracingOptions): Effect.fn.Return<CallTraces, KvError, Scope.Scope> {
  if (!URL.canParse(url)) {
    return yield* invalidArgument(`tracing.url must be a URL such as http://127.0.0.1:4318/v1/traces, got ${url}`)
  }
  if (ratio !== undefined && !(ratio >= 0 && ratio <= 1)) {
    return yield* invalidArgument(`tracing.ratio must be between 0 and 1, got ${ratio}`)
  }
  const { makeOtlpTracer } = yield* Effect.promise(() => import("@reefkv/rpc/otlp"))
  const tracer = yield* makeOtlpTracer({ url, serviceName: "reefkv-client" })
  return new CallTraces(tracer, ratio, yield* Clock.Clock, yield* Random.Random)
})
