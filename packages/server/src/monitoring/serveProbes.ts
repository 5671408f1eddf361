/**
 * The port for an orchestrator's liveness and readiness probes. Any machine may connect, so the port has no TLS, and
 * its responses reveal no addresses, and no reason but the progress of an upgrade.
 */
import { type ListenError, Security } from "@reefkv/rpc"
import { Effect, type Scope } from "effect"
import { type HttpRequest, type HttpResponse, makeHttpServer, text } from "../port/HttpServer.ts"
import { listen } from "../port/OnePort.ts"
import { otherMethod } from "../port/Routes.ts"

/**
 * The connection limit, which keeps a flood from using up the file descriptors that the node's other ports need. A real
 * probe holds one connection only briefly.
 */
const connectionsMax = 256
const idleMs = 5_000

export const serveProbes = Effect.fnUntraced(
  function* (
    address: { readonly host: string; readonly port: number },
    isReady: () => boolean,
    upgradedPercent: () => number | undefined = () => undefined
  ): Effect.fn.Return<void, ListenError, Scope.Scope> {
    const answer = (request: HttpRequest): HttpResponse => {
      if (request.path !== "/live" && request.path !== "/ready") return text("ask /live or /ready\n", 404)
      if (request.method !== "GET") return otherMethod(request, ["GET"], text)
      if (request.path === "/live") return text("live\n")
      if (isReady()) return text("ready\n")
      const percent = upgradedPercent()
      return text(percent === undefined ? "not ready\n" : `not ready: upgrading the files, ${percent} %\n`, 503)
    }
    const http = yield* makeHttpServer((request) => Effect.sync(() => answer(request)), { hostNames: "any", idleMs })
    yield* listen({ ...address, connectionsMax, firstBytesDeadlineMs: idleMs, onHttp: http.accept })
  },
  Effect.provideService(Security, { tls: undefined })
)
