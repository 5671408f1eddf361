/** Serves the page with a played cluster behind it, with the paths and headers of the real server. */
import type { Action, ClusterChange, KeyRequest, LiveMessage } from "@reefkv/server"
import { dashboardFiles } from "../../src/assets.ts"
import { act, keys, Refused, regionDetail } from "./api.ts"
import { heat } from "./heat.ts"
import type { World } from "./World.ts"

const policy = {
  "content-security-policy": "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'"
}

export interface Served {
  readonly url: string
  /** Plays this many steps; connected pages receive each of them. */
  readonly play: (steps?: number) => void
  readonly stop: () => Promise<void>
}

const answer = async (run: () => unknown): Promise<Response> => {
  try {
    return Response.json(await run())
  } catch (error) {
    if (error instanceof Refused) return Response.json({ error: error.message }, { status: 409 })
    throw error
  }
}

export const serve = (world: World, port = 0): Served => {
  /** The id of a message is the number of changes so far. */
  const changes: Array<ClusterChange> = []
  const line = (id: number, message: LiveMessage): string => `id: ${id}\ndata: ${JSON.stringify(message)}\n\n`
  const live = (lastId: string | null): Response => {
    const seen = Number(lastId)
    const lines =
      lastId === null || seen > changes.length
        ? [line(changes.length, { type: "state", state: world.state() })]
        : changes.slice(seen).map((change, at) => line(seen + at + 1, { type: "change", change }))
    return new Response(lines.join(""), {
      headers: { "content-type": "text/event-stream", "cache-control": "no-store" }
    })
  }
  const file = async (name: string): Promise<Response> => {
    const found = (await dashboardFiles()).get(name === "" ? "index.html" : name)
    if (found === undefined) return new Response("not found", { status: 404 })
    return new Response(found.body, { headers: { ...policy, "content-type": found.type } })
  }
  const server = Bun.serve({
    port,
    hostname: "127.0.0.1",
    fetch: (request) => {
      const { pathname, searchParams } = new URL(request.url)
      if (pathname === "/dashboard/api/live") return live(request.headers.get("last-event-id"))
      if (pathname.startsWith("/dashboard/api/region/")) {
        return answer(() => regionDetail(world, Number(pathname.split("/").at(-1))))
      }
      if (pathname === "/dashboard/api/heat") {
        return answer(() => heat(world, searchParams.get("of") ?? "writes", Number(searchParams.get("minutes") ?? 60)))
      }
      if (pathname === "/dashboard/api/queues") return Response.json([])
      if (pathname === "/dashboard/api/keys")
        return answer(async () => keys(world, (await request.json()) as KeyRequest))
      if (pathname === "/dashboard/api/actions") {
        return answer(async () => ({ text: act(world, (await request.json()) as Action) }))
      }
      if (pathname.startsWith("/dashboard/")) return file(pathname.slice("/dashboard/".length))
      return Response.redirect("/dashboard/")
    }
  })
  return {
    url: `http://127.0.0.1:${server.port}/dashboard/`,
    play: (steps = 1) => {
      for (let i = 0; i < steps; i++) changes.push(structuredClone(world.play()))
    },
    stop: () => server.stop(true)
  }
}
