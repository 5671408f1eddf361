/** The dashboard of an embedded database: a port of its own on loopback, with the collections and nothing of a cluster. */
import { Effect, type Scope } from "effect"
import { type HttpHandler, makeHttpServer, text } from "../port/HttpServer.ts"
import { listen } from "../port/OnePort.ts"
import { routesHandler } from "../port/Routes.ts"
import { type Collections, collectionRoutes } from "./collectionRoutes.ts"
import { refusal } from "./compact.ts"
import { type DashboardFiles, makeFileHandler } from "./DashboardFiles.ts"
import { foreignRequest } from "./guard.ts"

/** The page shows only collections under this path. */
const pagePath = "/dashboard/directory"

/** Returns the URL of the page. */
export const serveDirectoryDashboard = Effect.fnUntraced(function* (options: {
  readonly port: number
  readonly collections: Collections
  readonly files: (() => Promise<DashboardFiles>) | undefined
}): Effect.fn.Return<string, Effect.Error<ReturnType<typeof listen>>, Scope.Scope> {
  const api = routesHandler(collectionRoutes(Effect.succeed(options.collections)), refusal)
  const files = makeFileHandler(options.files)
  const handler: HttpHandler = (request) => {
    const foreign = foreignRequest(request, [])
    if (foreign !== undefined) return Effect.succeed(refusal(foreign, 403))
    if (request.path.startsWith("/dashboard/api")) return api(request)
    if (request.path.startsWith("/dashboard/")) return files(request)
    return Effect.succeed({ ...text("", 307), headers: { location: pagePath } })
  }
  const http = yield* makeHttpServer(handler)
  const { address } = yield* listen({
    host: "127.0.0.1",
    port: options.port,
    onHttp: http.accept,
    onGrpc: (socket) => socket.end()
  })
  return `http://${address}${pagePath}`
})
