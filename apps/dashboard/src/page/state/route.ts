/** What is open, kept in the address, so that it can be sent to a colleague: `#map/region/12`, `#traffic`. */
import { useSyncExternalStore } from "react"

export const views = ["map", "traffic", "stores", "scheduling", "keys", "collections"] as const
export type ViewName = (typeof views)[number]

export interface Route {
  readonly view: ViewName
  /** 0 if none is open. */
  readonly regionId: number
  readonly storeId: number
}

export const routeOf = (hash: string): Route => {
  const [name, noun, id] = hash.replace(/^#/, "").split("/")
  const view = views.find((one) => one === name) ?? "map"
  const number = /^\d+$/.test(id ?? "") ? Number(id) : 0
  return { view, regionId: noun === "region" ? number : 0, storeId: noun === "store" ? number : 0 }
}

export const regionLink = (id: number): string => `#map/region/${id}`
export const storeLink = (id: number): string => `#map/store/${id}`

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
}
