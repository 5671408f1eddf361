/**
 * Protects the HTTP ports from DNS rebinding, in which a web site points its own host name at this machine. The site's
 * pages then have the same origin as the port, and only the `Host` header distinguishes them from our own pages.
 * Browsers are therefore served only under known host names.
 */

const ipAddress = /^(\d{1,3}(\.\d{1,3}){3}|\[[0-9a-f:.]+\])$/

/**
 * True if `host`, the value of the `Host` header, is one of `names`. IP addresses and `localhost` are always accepted,
 * because no web site controls them.
 */
const isKnownHost = (host: string, names: ReadonlyArray<string>): boolean => {
  const name = host.replace(/:\d*$/, "").toLowerCase()
  if (name === "" || ipAddress.test(name) || name === "localhost" || name.endsWith(".localhost")) return true
  return names.some((known) => known.toLowerCase() === name)
}

interface Request {
  readonly method?: string | undefined
  readonly headers: {
    readonly host?: string | undefined
    readonly origin?: string | undefined
    readonly "user-agent"?: string | undefined
    readonly "accept-encoding"?: string | ReadonlyArray<string> | undefined
  }
}

/**
 * False only for a request that no web page can have sent. A browser sends `Origin` with every method but GET and HEAD.
 * With those two it sends its user agent, which a page can replace, and an `Accept-Encoding` with `deflate` or
 * `identity`, which a page can neither change nor remove.
 */
const mayBeOfPage = ({ headers, method }: Request): boolean =>
  headers.origin !== undefined ||
  ((method === "GET" || method === "HEAD") &&
    (/^Mozilla\//.test(headers["user-agent"] ?? "") || /deflate|identity/.test(String(headers["accept-encoding"]))))

/**
 * True for a request under an unknown host name that a web page may have sent. Every HTTP listener without TLS refuses
 * such a request before routing it. Programs such as `ctl`, curl and Prometheus may use any host name.
 */
export const isPageOfUnknownHost = (request: Request, names: ReadonlyArray<string>): boolean =>
  mayBeOfPage(request) && !isKnownHost(request.headers.host ?? "", names)
