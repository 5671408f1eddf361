/**
 * Serves the files of the page under `/dashboard/`. The caller supplies the files, because packages must not import
 * apps. Browsers cache the files, and revalidate them on each use.
 */
import { createHash } from "node:crypto"
import { Effect } from "effect"
import { type HttpRequest, type HttpResponse, text } from "../port/HttpServer.ts"
import { otherMethod } from "../port/Routes.ts"

export interface DashboardFile {
  /** The content type. */
  readonly type: string
  readonly body: Uint8Array
}
/** Names are relative to `/dashboard/`; the page itself is `index.html`. */
export type DashboardFiles = ReadonlyMap<string, DashboardFile>

/** The page loads nothing from other servers, and no other page can embed it. */
const securityHeaders = {
  "content-security-policy": "default-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer"
}

const etagOf = (body: Uint8Array): string => `"${createHash("sha256").update(body).digest("base64url").slice(0, 22)}"`

const notBuilt = "The page of the dashboard is not part of this build. Its data is: see /dashboard/api/live.\n"

export const makeFileHandler = (load: (() => Promise<DashboardFiles>) | undefined) => {
  const etags = new Map<DashboardFile, string>()
  let files: DashboardFiles | undefined
  const find = (path: string): DashboardFile | undefined => {
    const name = path.replace(/^\/dashboard\/?/, "")
    // The page does its own routing, so a path without a file extension gets `index.html`.
    return files?.get(name) ?? (/\.[a-z0-9]+$/i.test(name) ? undefined : files?.get("index.html"))
  }
  return (request: HttpRequest): Effect.Effect<HttpResponse> =>
    Effect.gen(function* () {
      // Redirect to the path with a trailing slash, so that relative URLs in the page resolve under `/dashboard/`.
      if (request.fullPath === "/dashboard") {
        return { ...text("", 308), headers: { location: "/dashboard/" } }
      }
      if (request.method !== "GET") return otherMethod(request, ["GET"], text)
      if (load === undefined) return text(notBuilt, 404)
      files ??= yield* Effect.promise(load)
      const file = find(request.path)
      if (file === undefined) return text(`there is no file ${request.path}\n`, 404)
      const etag = etags.getOrInsertComputed(file, () => etagOf(file.body))
      const headers = {
        ...securityHeaders,
        etag,
        "cache-control": "no-cache"
      }
      return request.headers["if-none-match"] === etag
        ? { status: 304, contentType: file.type, body: "", headers }
        : { status: 200, contentType: file.type, body: file.body, headers }
    })
}
