/** Reads JSON from the HTTP ports of the cluster, with the node's certificate. */
import { Security } from "@reefkv/rpc"
import { getFrom } from "@reefkv/server"
import { Effect, Schema } from "effect"
import { type SecurityValues, securityLayer } from "../security/security.ts"
import { parseAddress } from "../settings/address.ts"

/**
 * The timeout of a request. It is longer than the 3 s for which a scheduler waits for a leader before it answers which
 * peers are missing.
 */
const answerMsMax = 4_000
const closedCodes: ReadonlyArray<unknown> = ["ECONNREFUSED", "ECONNRESET"]

/**
 * True if the error means that the port does not serve yet. That includes a TLS error, which occurs while a starting
 * node has bound the port only to test that it is free.
 */
const isClosed = (error: Error): boolean =>
  ("code" in error && closedCodes.includes(error.code)) || /wrong.version.number/i.test(error.message)

export interface NoAnswer {
  readonly message: string
  readonly isClosed: boolean
}

export type AskPort = <A>(address: string, path: string, schema: Schema.Codec<A, unknown>) => Effect.Effect<A, NoAnswer>

export const makeAskPort = Effect.fnUntraced(function* (security: SecurityValues) {
  const { tls } = yield* Effect.provide(Security, securityLayer(security))
  const bodyOf = (target: { readonly host: string; readonly port: number; readonly path: string }) =>
    Effect.callback<string, Error>((resume, signal) => {
      const request = getFrom(tls, { ...target, signal }, (response) => {
        let text = ""
        response.setEncoding("utf8")
        response.on("data", (part: string) => {
          text += part
        })
        response.on("end", () => resume(Effect.succeed(text)))
        response.on("error", (error) => resume(Effect.fail(error)))
      })
      request.on("error", (error) => resume(Effect.fail(error)))
    })
  const ask: AskPort = (address, path, schema) =>
    parseAddress("address", address).pipe(
      Effect.flatMap((at) => bodyOf({ ...at, path })),
      Effect.timeoutOrElse({ duration: answerMsMax, orElse: () => Effect.fail(new Error("timed out")) }),
      Effect.flatMap(Schema.decodeUnknownEffect(Schema.fromJsonString(Schema.Union([Schema.String, schema])))),
      Effect.mapError((error) => ({
        message: `cannot get the status of ${address}: ${error.message}`,
        isClosed: isClosed(error)
      })),
      // A refusal is a JSON string.
      Effect.flatMap((answer) =>
        typeof answer === "string" ? Effect.fail({ message: answer, isClosed: false }) : Effect.succeed(answer)
      )
    )
  return ask
})

const Readiness = Schema.Struct({
  ready: Schema.Boolean,
  reasons: Schema.optional(Schema.Array(Schema.String)),
  code: Schema.optional(Schema.String)
})

/**
 * Asks `GET /ready` of a scheduler or a store. Returns the first reason why it is not ready, and the answer's code, if
 * there are any.
 */
export const whyNotReady = (ask: AskPort, address: string) =>
  Effect.map(ask(address, "/ready", Readiness), ({ code, reasons }) => ({ code, reason: reasons?.[0] }))
