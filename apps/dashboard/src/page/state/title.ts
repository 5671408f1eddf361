/** The title of the page, which tells views apart in the browser's tabs, history and bookmarks. */
import { useEffect } from "react"
import { routeOf as collectionsRouteOf } from "../collections/route.ts"
import { partsOf, routeOf, type ViewName } from "./route.ts"

export const viewTitles: { readonly [view in ViewName]: string } = {
  map: "Map",
  traffic: "Traffic",
  stores: "Stores",
  scheduling: "Scheduling",
  keys: "Keys",
  collections: "Collections"
}

/** Names what is open within a view, the most specific part first. */
const subjectsOf = (view: ViewName, hash: string): ReadonlyArray<string | null | undefined> => {
  const { query } = partsOf(hash)
  if (view === "collections") return [query.get("id"), collectionsRouteOf(hash).name]
  if (view === "keys") return [query.get("key")]
  const { regionId, storeId } = routeOf(hash)
  return regionId !== 0 ? [`Region ${regionId}`] : storeId !== 0 ? [`Store ${storeId}`] : []
}

/** A problem of the cluster comes first, so that it shows in a narrow tab. */
export const useTitle = (view: ViewName, hash: string, problem?: string): void => {
  const title = [problem, ...subjectsOf(view, hash), viewTitles[view], "ReefKV"].filter(Boolean).join(" · ")
  useEffect(() => {
    document.title = title
  }, [title])
}
