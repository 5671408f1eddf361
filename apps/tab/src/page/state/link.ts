/**
 * What the page shows, in its address: a cluster and what was done to it, a run of the simulator, or a tour.
 *
 *   ?seed=7&stores=3&do=3000 load 200⏎5200 kill 2&at=9000     a cluster, at this moment
 *   ?run=mix&seed=7                                           what `bun run sim --seed 7` did
 *   ?tour=election
 */
import type { Deed, Recipe, RunName } from "../../world/protocol.ts"

export type LinkTarget =
  | { readonly type: "cluster"; readonly recipe: Recipe; readonly atMs: number; readonly plays: boolean }
  | { readonly type: "run"; readonly run: RunName }
  | { readonly type: "tour"; readonly name: string }

const storesDefault = 3
/** Some data and some traffic, so that there is something to see. */
const firstDeeds: ReadonlyArray<Deed> = [
  { atMs: 3_000, command: "load 200" },
  { atMs: 3_500, command: "traffic 5" }
]
const firstAtMs = 4_000

const wholeOf = (text: string | null, otherwise: number): number =>
  text !== null && /^\d{1,15}$/.test(text) ? Number(text) : otherwise

const deedsOf = (text: string): ReadonlyArray<Deed> =>
  text.split("\n").flatMap((line) => {
    const [, atMs, command] = /^(\d{1,12}) (.+)$/.exec(line) ?? []
    return atMs === undefined || command === undefined ? [] : [{ atMs: Number(atMs), command }]
  })

export const linkTargetOf = (search: string): LinkTarget => {
  const params = new URLSearchParams(search)
  const seed = wholeOf(params.get("seed"), 1)
  const run = params.get("run")
  if (run !== null) return { type: "run", run: { workload: run, seed } }
  const tour = params.get("tour")
  if (tour !== null) return { type: "tour", name: tour }
  const done = params.get("do")
  const deeds = done === null ? firstDeeds : deedsOf(done)
  const recipe = { seed, stores: wholeOf(params.get("stores"), storesDefault), deeds }
  const at = params.get("at")
  return { type: "cluster", recipe, atMs: wholeOf(at, firstAtMs), plays: at === null }
}

export const linkOf = ({ deeds, seed, stores }: Recipe, atMs: number): string => {
  const params = new URLSearchParams({ seed: String(seed), stores: String(stores) })
  params.set("do", deeds.map((deed) => `${deed.atMs} ${deed.command}`).join("\n"))
  params.set("at", String(Math.floor(atMs)))
  return `?${params}`
}
