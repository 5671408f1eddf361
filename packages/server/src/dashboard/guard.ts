/**
 * Keeps web pages of other origins from using the dashboard's API through the browser of a person who can reach the
 * scheduler.
 *
 * - No CORS headers are sent, so such a page cannot read a response.
 * - A POST needs the content type `application/json`, which such a page cannot send without a CORS preflight. If the
 *   request has an `Origin`, it must match the `Host`.
 * - `HttpServer` has already checked the host name, against DNS rebinding.
 *
 * This is not authentication: `src/access` decides which clients may use the port.
 */
import type { HttpRequest } from "../port/HttpServer.ts"

/** True if a page of another origin has sent the request. Programs send no origin. */
export const isForeign = ({ headers: { host, origin } }: HttpRequest): boolean =>
  origin !== undefined && origin.replace(/^https?:\/\//, "") !== host

/**
 * Advice for the error message. By default nginx replaces `Host`, and its `$host` lacks the port. Either makes requests
 * of the dashboard's own page look cross-origin.
 */
export const proxyAdvice =
  "A proxy must pass the browser's Host header with its port (nginx: proxy_set_header Host $http_host)"

/** Returns why the request is refused, or undefined if it is accepted. */
export const foreignRequest = (request: HttpRequest): string | undefined => {
  const { host = "", origin } = request.headers
  if (isForeign(request)) {
    return `requests of pages from ${origin} are refused: open the dashboard at http://${host}/dashboard/. ${proxyAdvice}`
  }
  if (request.method !== "POST") return undefined
  const type = request.headers["content-type"] ?? ""
  return /^application\/json\b/i.test(type)
    ? undefined
    : `the content type must be application/json, got ${JSON.stringify(type)}`
}
