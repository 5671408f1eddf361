/**
 * A tracer that sends its spans to an OpenTelemetry collector, as OTLP over HTTP. It is a separate entry point, so that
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

/**
 * The timeout of one export. No further spans are sent while an export is pending, and `fetch` alone would wait for
 * minutes on a dropped connection.
 */
const answerMsMax = 30_000

/** An HTTP client that reports a timeout as a transport error, which the exporter retries. */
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

/**
 * Disables the proxy for a collector on this machine. Bun's `fetch` would use the proxy in `http_proxy`, which cannot
 * reach that collector.
 */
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
