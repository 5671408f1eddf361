/**
 * What the page shows, in its address: a cluster and what was done to it, a run of the simulator, or a tour.
 *
 *   ?seed=7&stores=3&do=3000 load 200⏎5200 kill 2&at=9000     a cluster, at this moment
 *   ?run=mix&seed=7                                           what `bun run sim --seed 7` did
 *   ?tour=election
 */
import { type Deed, type Recipe, type RunName, storesMax } from "../../world/protocol.ts"

export type LinkTarget =
  | { readonly type: "cluster"; readonly recipe: Recipe; readonly atMs: number; readonly plays: boolean }
  | { readonly type: "run"; readonly run: RunName }
  | { readonly type: "tour"; readonly name: string }
  | { readonly type: "mistake"; readonly error: string }

const storesDefault = 3
/** Some data and some traffic, so that there is something to see. */
const firstDeeds: ReadonlyArray<Deed> = [
  { atMs: 3_000, command: "load 200" },
  { atMs: 3_500, command: "traffic 5" }
]
const firstAtMs = 4_000

const deedPattern = /^(\d{1,12}) (.+)$/s

const linesOf = (text: string | null): ReadonlyArray<string> => text?.split("\n").filter((line) => line !== "") ?? []

const mistakeIn = (params: URLSearchParams): string | undefined => {
  for (const name of ["seed", "stores", "at"]) {
    const text = params.get(name) ?? "0"
    if (!/^\d{1,15}$/.test(text)) return `"${name}" must be a whole number, but is "${text}".`
  }
  const stores = Number(params.get("stores") ?? storesDefault)
  if (stores < 1 || stores > storesMax) return `A cluster can have 1 to ${storesMax} stores, not ${stores}.`
  const line = linesOf(params.get("do")).find((one) => !deedPattern.test(one))
  return line && `Each line of "do" needs a time and a command, as in "3000 load 200", but one is "${line}".`
}

const deedsOf = (text: string): ReadonlyArray<Deed> =>
  linesOf(text).map((line) => {
    const [, atMs, command = ""] = deedPattern.exec(line) ?? []
    return { atMs: Number(atMs), command }
  })

export const linkTargetOf = (search: string): LinkTarget => {
  const params = new URLSearchParams(search)
  const error = mistakeIn(params)
  if (error !== undefined) return { type: "mistake", error }
  const seed = Number(params.get("seed") ?? 1)
  const run = params.get("run")
  if (run !== null) return { type: "run", run: { workload: run, seed } }
  const tour = params.get("tour")
  if (tour !== null) return { type: "tour", name: tour }
  const done = params.get("do")
  const deeds = done === null ? firstDeeds : deedsOf(done)
  const recipe = { seed, stores: Number(params.get("stores") ?? storesDefault), deeds }
  const at = params.get("at")
  return { type: "cluster", recipe, atMs: Number(at ?? firstAtMs), plays: at === null }
}

export const linkOf = ({ deeds, seed, stores }: Recipe, atMs: number): string => {
  const params = new URLSearchParams({ seed: String(seed), stores: String(stores) })
  params.set("do", deeds.map((deed) => `${deed.atMs} ${deed.command}`).join("\n"))
  params.set("at", String(Math.floor(atMs)))
  return `?${params}`
}
