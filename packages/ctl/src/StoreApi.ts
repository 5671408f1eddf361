/** Reads from the status ports of stores and validates the responses against schemas. */
import { Security } from "@reefkv/rpc"
import { Effect, Schema } from "effect"
import { HttpClient } from "effect/http"
import { CtlError } from "./CtlError.ts"
import type { PdStore } from "./pdFormats.ts"

const ANSWER_MS = 3_000

/**
 * Fetches `path` from a store's status port. Fails with the store's error message, or with the reason `unavailable` if
 * the store does not answer.
 */
export const askStore = Effect.fnUntraced(function* <S extends Schema.ConstraintDecoder<unknown, never>>(
  { store }: PdStore,
  path: string,
  schema: S,
  answerMs = ANSWER_MS
): Effect.fn.Return<S["Type"], CtlError, HttpClient.HttpClient> {
  const silent = (why: string) => new CtlError({ message: `store ${store.id} ${why}`, reason: "unavailable" })
  if (!store.status_address) return yield* silent("has no status port (server.status-addr)")
  const http = yield* HttpClient.HttpClient
  const scheme = (yield* Security).tls === undefined ? "http" : "https"
  const { body, status } = yield* http.get(`${scheme}://${store.status_address}${path}`).pipe(
    Effect.flatMap((response) => Effect.map(response.json, (body) => ({ body, status: response.status }))),
    Effect.timeout(answerMs),
    Effect.mapError(() => silent(`does not answer on its status port, ${store.status_address}`))
  )
  if (status !== 200) {
    return yield* new CtlError({
      message: `store ${store.id}: ${typeof body === "string" ? body : `status ${status}`}`
    })
  }
  return yield* Schema.decodeUnknownEffect(schema)(body).pipe(
    Effect.mapError(
      (error) => new CtlError({ message: `store ${store.id} answered in another format: ${error.message}` })
    )
  )
})
