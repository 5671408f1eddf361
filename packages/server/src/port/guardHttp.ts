/** As guardBindings, for requests over HTTP/1.1. */
import { Effect } from "effect"
import type { Level } from "../access/Client.ts"
import type { PortAccess } from "../access/PortAccess.ts"
import { callerOf, type HttpHandler, type HttpRequest, type HttpResponse, json } from "./HttpServer.ts"

/**
 * What monitoring needs, and what a client needs besides gRPC. It shows no keys. All other paths are for administrators: many
 * show keys, and some values.
 */
const openPaths: ReadonlySet<string> = new Set([
  "/ready",
  "/health",
  "/version",
  "/metrics",
  "/status",
  "/backups",
  "/config",
  "/pd/api/v1/stores",
  "/pd/api/v1/members",
  "/pd/api/v1/health",
  "/pd/api/v1/version",
  "/pd/api/v1/ping",
  "/pd/api/v1/status"
])

/** One keyspace by its name. `LoadKeyspace` of gRPC gives the same to any client. */
const keyspacePath = /^\/pd\/api\/v2\/keyspaces\/[^/]+$/

const levelOf = ({ method, path }: HttpRequest): Level =>
  (method === "GET" || method === "OPTIONS") && (openPaths.has(path) || keyspacePath.test(path)) ? "any" : "admin"

export const guardHttp = ({ clients }: PortAccess, handler: HttpHandler): HttpHandler => {
  if (clients === undefined) return handler
  const refusalOf = (request: HttpRequest): HttpResponse | undefined => {
    const client = clients.of(callerOf(request.headers, request.certificateName()))
    if (typeof client === "string") return json(client, 403)
    const refusal = client.refusal(levelOf(request), request.path)
    return refusal === undefined ? undefined : json(refusal, 403)
  }
  return (request) => {
    const refusal = refusalOf(request)
    if (refusal !== undefined) return Effect.succeed(refusal)
    return Effect.map(handler(request), (response) => {
      const { body } = response
      if (typeof body !== "function") return response
      // A stream stays open: it ends when its client may not have it any more.
      return {
        ...response,
        body: (stream) =>
          body({
            write: (text) => (refusalOf(request) === undefined ? stream.write(text) : stream.end()),
            end: () => stream.end()
          })
      }
    })
  }
}
