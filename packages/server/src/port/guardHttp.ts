/** Refuses HTTP/1.1 requests that a client may not make, as `guardBindings` does for gRPC calls. */
import { Effect } from "effect"
import type { Level } from "../access/Client.ts"
import type { PortAccess } from "../access/PortAccess.ts"
import { callerOf, type HttpHandler, type HttpRequest, type HttpResponse, json } from "./HttpServer.ts"

/**
 * The paths that every accepted client may read. Monitoring and client libraries need them, and they reveal no keys.
 * All other paths require an administrator, because many of them reveal keys, and some reveal values.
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

/**
 * The path of a single keyspace. Every client may read it, because gRPC's `LoadKeyspace` gives the same information to
 * every client.
 */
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
      // Check the rights again before each write of a stream, and end the stream once the client has lost them.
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
