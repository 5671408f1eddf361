/**
 * The dashboard's routes for collections. The caller supplies the functions that read collections, because this package
 * imports neither the clients nor their data formats.
 */
import { Effect } from "effect"
import type {
  Backlog,
  CollectionRow,
  GroupBacklog,
  MessageDetail,
  MessageState,
  MessagesPage,
  MessagesRequest,
  PageRequest,
  QueueChange,
  QueueChanged,
  QueueRow,
  RowDetail,
  RowsPage,
  RowsRequest
} from "../contract/collections.ts"
import { HttpRefusal, type Route, refuse } from "../port/Routes.ts"
import { compact } from "./compact.ts"

export interface BrowseFailure {
  readonly message: string
  /** `invalid-argument` is answered with status 400, `not-found` with 404, `in-use` with 409, and all others with 502. */
  readonly reason?: string
  /** `too-large` is answered with status 400 for any reason, because repeating the request would not help. */
  readonly code?: string | undefined
}

export interface Collections {
  readonly list: Effect.Effect<ReadonlyArray<CollectionRow>, BrowseFailure>
  readonly rows: (request: RowsRequest) => Effect.Effect<RowsPage, BrowseFailure>
  readonly row?: (collection: string, id: string) => Effect.Effect<RowDetail, BrowseFailure>
  readonly messages?: (request: MessagesRequest) => Effect.Effect<MessagesPage, BrowseFailure>
  readonly message?: (queue: string, id: string, position?: string) => Effect.Effect<MessageDetail, BrowseFailure>
  readonly queues?: Effect.Effect<ReadonlyArray<QueueRow>, BrowseFailure>
  /** Counts the expired rows and counters that are not deleted yet. */
  readonly expired?: Effect.Effect<number, BrowseFailure>
  readonly backlog?: (queue: string, state: Backlog["state"]) => Effect.Effect<Backlog, BrowseFailure>
  readonly groupBacklog?: (queue: string, group: string) => Effect.Effect<GroupBacklog, BrowseFailure>
  readonly changeQueue?: (change: QueueChange) => Effect.Effect<QueueChanged, BrowseFailure>
}

const statuses: Readonly<Record<string, number>> = { "invalid-argument": 400, "not-found": 404, "in-use": 409 }
const statusOf = ({ code, reason = "" }: BrowseFailure): number =>
  code === "too-large" ? 400 : (statuses[reason] ?? 502)

export const refusalOf = (error: BrowseFailure): HttpRefusal =>
  error instanceof HttpRefusal ? error : new HttpRefusal(statusOf(error), error.message)

const states: ReadonlyArray<MessageState> = ["waiting", "delayed", "running", "dead"]

const required = (query: URLSearchParams, name: string): Effect.Effect<string, HttpRefusal> => {
  const value = query.get(name)
  return value === null ? refuse(400, `the parameter ${name} is missing`) : Effect.succeed(value)
}

/**
 * Reads a parameter that holds a stored key from an earlier response, in hex. `source` describes the parameter in the
 * error message.
 */
const position = (query: URLSearchParams, name: string, source: string) => {
  const value = query.get(name) || undefined
  return /^([0-9a-f]{2})*$/i.test(value ?? "") ? Effect.succeed(value) : refuse(400, `${name} must be ${source}`)
}

const pageRequest = Effect.fnUntraced(function* (query: URLSearchParams): Effect.fn.Return<PageRequest, HttpRefusal> {
  const after = yield* position(query, "after", "`next` of the page before")
  const before = yield* position(query, "before", "`previous` of the page after")
  if (after !== undefined && before !== undefined) return yield* refuse(400, "give either after or before")
  return { after, before, reverse: query.has("reverse") }
})

export const collectionRoutes = (collections: Effect.Effect<Collections, BrowseFailure>): ReadonlyArray<Route> => {
  const unsupported: Effect.Effect<never, BrowseFailure> = refuse(
    501,
    "this scheduler's client reads only pages of rows"
  )
  const answer = <A>(read: (found: Collections) => Effect.Effect<A, BrowseFailure> | undefined) =>
    Effect.mapBoth(
      Effect.flatMap(collections, (found) => read(found) ?? unsupported),
      { onSuccess: (value) => compact(value), onFailure: refusalOf }
    )
  return [
    /** The collections, queues and counters that programs have written with the package `reefkv`. */
    { method: "GET", path: "/dashboard/api/collections", handler: () => answer(({ list }) => list) },
    /**
     * One page of the rows of `collection`. `after`, `before` and `reverse` choose the page. To filter by a key
     * prefix, pass its parts in `key` or its text in `find`. To search an `index`, pass one `value` for each field.
     */
    {
      method: "GET",
      path: "/dashboard/api/rows",
      handler: Effect.fnUntraced(function* ({ query }) {
        const request: RowsRequest = {
          collection: yield* required(query, "collection"),
          prefix: query.getAll("key"),
          find: query.get("find") ?? undefined,
          index: query.get("index") ?? undefined,
          values: query.getAll("value"),
          ...(yield* pageRequest(query))
        }
        return yield* answer(({ rows }) => rows(request))
      })
    },
    /** One complete row of `collection`. `id` is the row's key, such as `["ada", 7]`. */
    {
      method: "GET",
      path: "/dashboard/api/row",
      handler: Effect.fnUntraced(function* ({ query }) {
        const [collection, id] = [yield* required(query, "collection"), yield* required(query, "id")]
        return yield* answer(({ row }) => row?.(collection, id))
      })
    },
    /** Each queue with its pause, its dead letters, retries and held groups, and the age of its oldest waiting message. */
    { method: "GET", path: "/dashboard/api/queues", handler: () => answer(({ queues }) => queues) },
    /** The counts and schedules of `queue`, and a page of its messages in one `state`: `waiting`, `delayed`, `running` or `dead`. */
    {
      method: "GET",
      path: "/dashboard/api/messages",
      handler: Effect.fnUntraced(function* ({ query }) {
        const queue = yield* required(query, "queue")
        const asked = query.get("state") ?? "waiting"
        const state = states.find((one) => one === asked)
        if (state === undefined) {
          return yield* refuse(400, `state must be one of ${states.join(", ")}, got ${JSON.stringify(asked)}`)
        }
        const page = yield* pageRequest(query)
        return yield* answer(({ messages }) => messages?.({ queue, state, ...page }))
      })
    },
    /** Counts what a purge of `queue` would delete in one `state`: `waiting` or `delayed`. */
    {
      method: "GET",
      path: "/dashboard/api/backlog",
      handler: Effect.fnUntraced(function* ({ query }) {
        const [queue, state] = [yield* required(query, "queue"), yield* required(query, "state")]
        if (state !== "waiting" && state !== "delayed") {
          return yield* refuse(400, `state must be waiting or delayed, got ${JSON.stringify(state)}`)
        }
        return yield* answer(({ backlog }) => backlog?.(queue, state))
      })
    },
    /** Counts the waiting and delayed messages of one `group` of `queue`, which a purge of the group would delete. */
    {
      method: "GET",
      path: "/dashboard/api/group-backlog",
      handler: Effect.fnUntraced(function* ({ query }) {
        const [queue, group] = [yield* required(query, "queue"), yield* required(query, "group")]
        return yield* answer(({ groupBacklog }) => groupBacklog?.(queue, group))
      })
    },
    /** The whole message or dead letter with this `id` in `queue`. Its last known `position` avoids a search. */
    {
      method: "GET",
      path: "/dashboard/api/message",
      handler: Effect.fnUntraced(function* ({ query }) {
        const [queue, id] = [yield* required(query, "queue"), yield* required(query, "id")]
        const known = yield* position(query, "position", "that of a message")
        return yield* answer(({ message }) => message?.(queue, id, known))
      })
    }
  ]
}
