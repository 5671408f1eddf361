/** What is open, kept in the address, so that it can be sent to a colleague: `#map/region/12`, `#traffic?of=reads`. */
import { useSyncExternalStore } from "react"

export const views = ["map", "traffic", "stores", "scheduling", "keys", "collections"] as const
export type ViewName = (typeof views)[number]

export interface Route {
  readonly view: ViewName
  /** 0 if none is open. */
  readonly regionId: number
  readonly storeId: number
}

export const partsOf = (hash: string): { readonly path: string; readonly query: URLSearchParams } => {
  const [path = "", ...query] = hash.split("?")
  return { path, query: new URLSearchParams(query.join("?")) }
}

export type Changes = Readonly<Record<string, string | ReadonlyArray<string> | undefined>>

/** The parameters of `base`, with others. Undefined removes one. */
export const queryWith = (changes: Changes, base?: URLSearchParams): string => {
  const query = new URLSearchParams(base)
  for (const [name, values] of Object.entries(changes)) {
    query.delete(name)
    for (const value of [values ?? []].flat()) query.append(name, value)
  }
  return String(query)
}

export const withQuery = (path: string, query: string): string => (query === "" ? path : `${path}?${query}`)

export const routeOf = (hash: string): Route => {
  const [name, noun, id] = partsOf(hash).path.replace(/^#/, "").split("/")
  const view = views.find((one) => one === name) ?? "map"
  const number = /^\d+$/.test(id ?? "") ? Number(id) : 0
  return { view, regionId: noun === "region" ? number : 0, storeId: noun === "store" ? number : 0 }
}

/** A link within the map keeps the map's choices. */
export const mapLink = (panel = ""): string =>
  withQuery(`#map${panel}`, current().view === "map" ? String(partsOf(location.hash).query) : "")

export const regionLink = (id: number): string => mapLink(`/region/${id}`)
export const storeLink = (id: number): string => mapLink(`/store/${id}`)

const subscribe = (listener: () => void): (() => void) => {
  addEventListener("hashchange", listener)
  return () => removeEventListener("hashchange", listener)
}

let known: { readonly hash: string; readonly route: Route } = { hash: "", route: routeOf("") }

const current = (): Route => {
  if (known.hash !== location.hash) known = { hash: location.hash, route: routeOf(location.hash) }
  return known.route
}

export const useRoute = (): Route => useSyncExternalStore(subscribe, current)

export const useHash = (): string => useSyncExternalStore(subscribe, () => location.hash)

export const open = (hash: string): void => {
  location.hash = hash
  // The browser's own event comes later, and a clicked control would show its old value until then.
  dispatchEvent(new HashChangeEvent("hashchange"))
}

/** Like `useState` for one of `options`, but kept in the parameter `name`. A missing or unknown value means `initial`. */
export const useChoice = <A extends string>(
  name: string,
  options: { readonly [option in A]: string },
  initial: NoInfer<A>
): readonly [A, (next: A) => void] => {
  const { path, query } = partsOf(useHash())
  const value = (Object.keys(options) as Array<A>).find((option) => option === query.get(name)) ?? initial
  const choose = (next: A): void =>
    open(withQuery(path || "#map", queryWith({ [name]: next === initial ? undefined : next }, query)))
  return [value, choose]
}
