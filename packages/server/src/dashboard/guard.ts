/**
 * Keeps web pages of other origins from using the dashboard's API through the browser of a person who can reach the
 * scheduler.
 *
 * - No CORS headers are sent, so such a page cannot read a response.
 * - A POST needs the content type `application/json`, which such a page cannot send without a CORS preflight. If the
 *   request has an `Origin`, it must match the `Host`.
 * - The host name must be a known one even if there is no `Origin`, because a browser omits that header when a page
 *   reads from its own origin (DNS rebinding).
 *
 * This is not authentication: `src/access` decides which clients may use the port.
 */
import { hostname } from "node:os"
import { isKnownHost } from "@reefkv/wire/internal"
import { type HttpRequest, unknownHostText } from "../port/HttpServer.ts"

/** True if a page of another origin has sent the request. Programs send no origin. */
export const isForeign = ({ headers: { host, origin } }: HttpRequest): boolean =>
  origin !== undefined && origin.replace(/^https?:\/\//, "") !== host

/**
 * Advice for the error message. By default nginx replaces `Host`, and its `$host` lacks the port. Either makes requests
 * of the dashboard's own page look cross-origin.
 */
export const proxyAdvice =
  "A proxy must pass the browser's Host header with its port (nginx: proxy_set_header Host $http_host)"

/** Returns why the request is refused, or undefined if it is accepted. `names` are the host names of this scheduler. */
export const foreignRequest = (request: HttpRequest, names: ReadonlyArray<string>): string | undefined => {
  const { host = "", origin } = request.headers
  if (!isKnownHost(host, [hostname(), ...names])) return unknownHostText(host)
  if (isForeign(request)) {
    return `requests of pages from ${origin} are refused: open the dashboard at http://${host}/dashboard/. ${proxyAdvice}`
  }
  if (request.method !== "POST") return undefined
  const type = request.headers["content-type"] ?? ""
  return /^application\/json\b/i.test(type)
    ? undefined
    : `the content type must be application/json, got ${JSON.stringify(type)}`
}
