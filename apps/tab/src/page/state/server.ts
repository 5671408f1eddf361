/**
 * The dashboard's components ask the server that sent them. Here the cluster is in the page, so their requests are answered by
 * it: `fetch` of `./api/…` never leaves the tab.
 */
import type { Action, ClusterState, Refusal, RegionDetail } from "@reefkv/server"
import type { Player } from "./Player.ts"

const api = "./api/"

const json = (value: unknown, status = 200): Response => Response.json(value, { status })
const refuse = (error: string): Response => json({ error } satisfies Refusal, 409)

/** What the page itself knows of a region, for moments that are over. */
const remembered = ({ events, regions }: ClusterState, regionId: number): RegionDetail | undefined => {
  const region = regions.find(({ id }) => id === regionId)
  if (region === undefined) return undefined
  const leaders = events
    .filter((event) => event.type === "LeaderElected" && event.regionId === regionId)
    .map(({ atMs, storeId, term = 0 }) => ({ storeId, term, sinceMs: atMs }))
    .reverse()
  return { region, lastIndex: 0, commitIndex: 0, appliedIndex: 0, progress: [], leaders, locks: [] }
}

export const serveInPage = (player: Player): void => {
  const answer = async (path: string, body: unknown): Promise<Response> => {
    const { moment, run } = player.snapshot()
    const [what, id] = path.split("/")
    if (what === "region") {
      const regionId = Number(id)
      const live = await player.region(regionId)
      const detail = live ?? (moment?.cluster === undefined ? undefined : remembered(moment.cluster, regionId))
      return detail === undefined ? refuse(`there is no region ${regionId} now`) : json(detail)
    }
    if (what !== "actions") return refuse(`this page has no ${what}`)
    if (run !== undefined) return refuse("This run is over. Start a cluster of your own to change it.")
    player.act(body as Action)
    return json({ text: "The command was sent. The console shows its result." })
  }
  const fetchFromNetwork = globalThis.fetch
  const fetchHere = (input: RequestInfo | URL, init?: RequestInit): Promise<Response> =>
    typeof input === "string" && input.startsWith(api)
      ? answer(input.slice(api.length), typeof init?.body === "string" ? JSON.parse(init.body) : undefined)
      : fetchFromNetwork(input, init)
  globalThis.fetch = Object.assign(fetchHere, { preconnect: () => {} })
}
