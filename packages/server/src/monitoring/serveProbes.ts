/** The port for an orchestrator's probes. Any machine may ask it, so it has no TLS, and its answers name no reason and no address. */
import { type ListenError, Security } from "@reefkv/grpc"
import { Effect, type Scope } from "effect"
import { type HttpRequest, type HttpResponse, makeHttpServer, text } from "../port/HttpServer.ts"
import { listen } from "../port/OnePort.ts"
import { otherMethod } from "../port/Routes.ts"

/** A probe uses one connection for a moment. A flood must not take the file descriptors of the node's other ports. */
const connectionsMax = 256
const idleMs = 5_000

export const serveProbes = Effect.fnUntraced(
  function* (
    address: { readonly host: string; readonly port: number },
    isReady: () => boolean
  ): Effect.fn.Return<void, ListenError, Scope.Scope> {
    const answer = (request: HttpRequest): HttpResponse => {
      if (request.path !== "/live" && request.path !== "/ready") return text("ask /live or /ready\n", 404)
      if (request.method !== "GET") return otherMethod(request, ["GET"], text)
      if (request.path === "/live") return text("live\n")
      return isReady() ? text("ready\n") : text("not ready\n", 503)
    }
    const http = yield* makeHttpServer((request) => Effect.sync(() => answer(request)), { idleMs })
    yield* listen({ ...address, connectionsMax, firstBytesDeadlineMs: idleMs, onHttp: http.accept })
  },
  Effect.provideService(Security, { tls: undefined })
)
