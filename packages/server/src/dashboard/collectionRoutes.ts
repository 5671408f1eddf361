/** The dashboard's routes for collections. The process reads them: this package knows neither clients nor their formats. */
import { Effect } from "effect"
import type { CollectionRow, RowsPage, RowsRequest } from "../contract/collections.ts"
import { HttpRefusal, type Route, refuse } from "../port/Routes.ts"
import { compact } from "./compact.ts"

export interface BrowseFailure {
  readonly message: string
  readonly reason?: string
}

export interface Collections {
  readonly list: Effect.Effect<ReadonlyArray<CollectionRow>, BrowseFailure>
  readonly rows: (request: RowsRequest) => Effect.Effect<RowsPage, BrowseFailure>
}

const refusalOf = (error: BrowseFailure): HttpRefusal =>
  error instanceof HttpRefusal ? error : new HttpRefusal(error.reason === "invalid-argument" ? 400 : 502, error.message)

export const collectionRoutes = (collections: Effect.Effect<Collections, BrowseFailure>): ReadonlyArray<Route> => {
  const answer = <A>(read: (found: Collections) => Effect.Effect<A, BrowseFailure>) =>
    Effect.mapBoth(Effect.flatMap(collections, read), { onSuccess: (value) => compact(value), onFailure: refusalOf })
  return [
    /** The collections, queues and counters that programs have written with the package `reefkv`. */
    { method: "GET", path: "/dashboard/api/collections", handler: () => answer(({ list }) => list) },
    /** A page of the rows of `collection`: those that begin with the parts `key`, `after` a page, or in `reverse`. */
    {
      method: "GET",
      path: "/dashboard/api/rows",
      handler: ({ query }) => {
        const [collection, after] = [query.get("collection"), query.get("after") ?? undefined]
        if (collection === null) return refuse(400, "the parameter collection is missing")
        if (!/^([0-9a-f]{2})*$/i.test(after ?? "")) return refuse(400, "after must be `next` of the page before")
        return answer(({ rows }) =>
          rows({ collection, prefix: query.getAll("key"), after, reverse: query.has("reverse") })
        )
      }
    }
  ]
}
