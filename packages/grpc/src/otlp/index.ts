/**
 * A tracer that sends its spans to an OpenTelemetry collector, as OTLP over HTTP. It is an entry of its own, so that
 * programs without tracing do not load it.
 */
import { Context, Effect, Layer, type Scope, Tracer } from "effect"
import { FetchHttpClient, HttpClient, HttpClientError } from "effect/http"
import { OtlpSerialization, OtlpTracer } from "effect/observability"

export interface OtlpOptions {
  /** Where the collector takes traces: `http://127.0.0.1:4318/v1/traces`. */
  readonly url: string
  readonly serviceName: string
}

/** How often spans are sent. */
const exportInterval = "1 second"

/** No spans are sent while an export waits, and `fetch` would wait for minutes on a connection that has been dropped. */
const answerMsMax = 30_000

/** The exporter repeats a request after a transport error. */
const clientWithTimeout = Layer.effect(
  HttpClient.HttpClient,
  Effect.map(
    HttpClient.HttpClient,
    HttpClient.transform((response, request) =>
      Effect.timeoutOrElse(response, {
        duration: answerMsMax,
        orElse: () => {
          const reason = new HttpClientError.TransportError({ request, description: "the collector does not answer" })
          return Effect.fail(new HttpClientError.HttpClientError({ reason }))
        }
      })
    )
  )
).pipe(Layer.provide(FetchHttpClient.layer))

/** A proxy cannot reach a collector on this machine, but Bun's `fetch` would ask the one in `http_proxy`. */
const withoutProxy: RequestInit & { readonly proxy: false } = { proxy: false }
const isLocal = (url: string): boolean => /^https?:\/\/(localhost|127(\.\d+){3}|\[::1\])([:/]|$)/i.test(url)

/** Spans that cannot be delivered are dropped. Closing the scope sends the last ones, within a few seconds. */
export const makeOtlpTracer = ({ serviceName, url }: OtlpOptions): Effect.Effect<Tracer.Tracer, never, Scope.Scope> =>
  OtlpTracer.layer({ url, resource: { serviceName }, exportInterval }).pipe(
    Layer.provide([OtlpSerialization.layerJson, clientWithTimeout]),
    Layer.provide(Layer.succeed(FetchHttpClient.RequestInit, isLocal(url) ? withoutProxy : {})),
    Layer.build,
    Effect.map((context) => Context.get(context, Tracer.Tracer))
  )
