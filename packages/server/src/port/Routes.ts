/**
 * A table of HTTP routes: method, path with `:name` parts, handler. An unknown path gets status 404, a known path with
 * another method 405. Every path has OPTIONS, and HEAD if it has GET.
 */
import { SchedulerError } from "@reefkv/scheduler"
import { Effect, Result } from "effect"
import { HttpRefusal, refuse } from "./HttpRefusal.ts"
import { type HttpHandler, type HttpRequest, type HttpResponse, json, text } from "./HttpServer.ts"

export { HttpRefusal, refuse }

export type RouteHandler = (
  request: HttpRequest,
  /** The decoded `:name` parts of the path. A part that is not valid UTF-8 stays percent-encoded. */
  params: { readonly [name: string]: string }
) => Effect.Effect<HttpResponse, HttpRefusal | SchedulerError>

export interface Route {
  readonly method: "GET" | "POST" | "PUT" | "DELETE"
  readonly path: string
  readonly handler: RouteHandler
}

export const get = (path: string, handler: RouteHandler): Route => ({ method: "GET", path, handler })
export const post = (path: string, handler: RouteHandler): Route => ({ method: "POST", path, handler })
export const put = (path: string, handler: RouteHandler): Route => ({ method: "PUT", path, handler })
export const del = (path: string, handler: RouteHandler): Route => ({ method: "DELETE", path, handler })

/** Parses the body as JSON; fails with 400 and the parser's message. */
export const jsonBody = (request: HttpRequest): Effect.Effect<unknown, HttpRefusal> =>
  Effect.suspend(() => {
    const parsed = Result.try((): unknown => JSON.parse(Buffer.from(request.body).toString("utf8")))
    return Result.isSuccess(parsed)
      ? Effect.succeed(parsed.success)
      : refuse(400, `the body is not JSON: ${parsed.failure instanceof Error ? parsed.failure.message : "unreadable"}`)
  })

/** The value that a schema has decoded; fails with 400 and the schema's message. */
export const decoded = <A>(result: Result.Result<A, { readonly message: string }>): Effect.Effect<A, HttpRefusal> =>
  Result.isSuccess(result) ? Effect.succeed(result.success) : refuse(400, result.failure.message)

/** Parses a positive integer from the path; fails with 400. */
export const idParam = (name: string, value: string | undefined): Effect.Effect<number, HttpRefusal> => {
  const id = Number(value)
  return /^\d{1,16}$/.test(value ?? "") && Number.isSafeInteger(id) && id > 0
    ? Effect.succeed(id)
    : refuse(400, `${name} must be a positive integer, got ${JSON.stringify(value)}`)
}

const match = (pattern: ReadonlyArray<string>, path: ReadonlyArray<string>): { [name: string]: string } | undefined => {
  if (pattern.length !== path.length) return undefined
  const params: { [name: string]: string } = {}
  for (const [index, part] of pattern.entries()) {
    const given = path[index] ?? ""
    if (!part.startsWith(":")) {
      if (part !== given) return undefined
      continue
    }
    const decoded = Result.try(() => decodeURIComponent(given))
    params[part.slice(1)] = Result.isSuccess(decoded) ? decoded.success : given
  }
  return params
}

const statusOf = (error: SchedulerError): number => {
  switch (error.reason) {
    case "notFound":
      return 404
    case "unavailable":
      return 503
    case "notBootstrapped":
      // PD's HTTP API returns 500 before the bootstrap.
      return 500
    default:
      return 400
  }
}

/**
 * Builds a handler from a table of routes. `refusal` builds the response for an error. The default is PD's format, the
 * message as a JSON string.
 */
export const routesHandler = (
  routes: ReadonlyArray<Route>,
  refusal: (message: string, status: number) => HttpResponse = json
): HttpHandler => {
  const table = routes.map((route) => ({ ...route, parts: route.path.split("/") }))
  return (request) => {
    const path = request.path.split("/")
    const methods: Array<string> = []
    for (const route of table) {
      const params = match(route.parts, path)
      if (params === undefined) continue
      if (route.method !== request.method) {
        methods.push(route.method)
        continue
      }
      return route
        .handler(request, params)
        .pipe(
          Effect.catch((error) =>
            Effect.succeed(refusal(error.message, error instanceof SchedulerError ? statusOf(error) : error.status))
          )
        )
    }
    if (methods.length === 0) return Effect.succeed(refusal(`unknown path ${request.path}`, 404))
    return Effect.succeed(otherMethod(request, methods, refusal))
  }
}

/**
 * Answers a request whose method is not among the `methods` of its path. OPTIONS gets status 204, and any other method
 * gets 405. Both responses list the allowed methods in `Allow`.
 */
export const otherMethod = (
  { method, path }: HttpRequest,
  methods: ReadonlyArray<string>,
  refusal: (message: string, status: number) => HttpResponse
): HttpResponse => {
  const allow = [...new Set(methods), ...(methods.includes("GET") ? ["HEAD"] : []), "OPTIONS"].join(", ")
  const response =
    method === "OPTIONS" ? text("", 204) : refusal(`${method} is not supported for ${path}; supported: ${allow}`, 405)
  return { ...response, headers: { ...response.headers, allow } }
}
