/**
 * Keeps web pages of other origins from using the dashboard's API through the browser of a person who can reach the scheduler.
 *
 * - No CORS headers are sent, so such a page cannot read a response.
 * - A POST needs the content type `application/json`, which such a page cannot send without asking first; and its `Origin`, if
 *   there is one, must be the host of the request.
 * - The host must be an IP address, `localhost`, or a name that this scheduler has. Otherwise a name that an attacker lets point
 *   to this machine would count as the same origin.
 *
 * This is no login: `src/access` decides which clients may use the port.
 */
import { hostname } from "node:os"
import type { HttpRequest } from "../port/HttpServer.ts"
import { parseAddress } from "../port/OnePort.ts"

const isIpAddress = (host: string): boolean => /^\d{1,3}(\.\d{1,3}){3}$/.test(host) || host.includes(":")

const hostOf = (text: string): string => parseAddress(text)?.host ?? text.replace(/^\[|\]$/g, "")

/** True if a page of another origin has sent the request. Programs send no origin. */
export const isForeign = ({ headers: { host, origin } }: HttpRequest): boolean =>
  origin !== undefined && origin.replace(/^https?:\/\//, "") !== host

/** Why the request is refused; undefined if it is accepted. `names`: the host names of this scheduler. */
export const foreignRequest = (request: HttpRequest, names: ReadonlyArray<string>): string | undefined => {
  const { host = "", origin } = request.headers
  const name = hostOf(host).toLowerCase()
  const known = ["localhost", hostname().toLowerCase(), ...names.map((one) => one.toLowerCase())]
  if (name !== "" && !isIpAddress(name) && !name.endsWith(".localhost") && !known.includes(name)) {
    return `the host ${JSON.stringify(host)} is not known: use the scheduler's IP address, or set server.advertise-addr to this name (for a node: node.dashboard-names)`
  }
  if (isForeign(request)) {
    return `requests of pages from ${origin} are refused: open the dashboard at http://${host}/dashboard/`
  }
  if (request.method !== "POST") return undefined
  const type = request.headers["content-type"] ?? ""
  return /^application\/json\b/i.test(type)
    ? undefined
    : `the content type must be application/json, found ${JSON.stringify(type)}`
}
