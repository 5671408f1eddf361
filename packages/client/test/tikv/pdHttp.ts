/** The HTTP API of PD, and the status port of TiKV. */
import type { Behaviour } from "./Behaviour.ts"

export const pdHttp: Behaviour = (tikv) => ({
  http: (request, next, storeId) => {
    const { pathname } = new URL(request.url)
    if (storeId === undefined && /^\/pd\/api\/v[12]\//.test(pathname)) return next()
    if (storeId !== undefined && pathname === "/config") {
      // Source: tikv `src/server/status_server/mod.rs`, `get_config`.
      const { apiVersion } = tikv
      return Response.json({
        storage: { "api-version": apiVersion === "V2" ? 2 : 1, "enable-ttl": apiVersion !== "V1" }
      })
    }
    tikv.forbid(`${storeId === undefined ? "PD" : "TiKV"} has no route ${request.method} ${pathname}`)
    return new Response("404 page not found\n", { status: 404 })
  }
})
