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
export const isKnownHost = (host: string, names: ReadonlyArray<string>): boolean => {
  const name = host.replace(/:\d*$/, "").toLowerCase()
  if (name === "" || ipAddress.test(name) || name === "localhost" || name.endsWith(".localhost")) return true
  return names.some((known) => known.toLowerCase() === name)
}

/**
 * True for a request from a web page under an unknown host name. Every HTTP listener refuses such a request before
 * routing it. Other programs send no `Origin` header, and may use any host name.
 */
export const isPageOfUnknownHost = (
  { host = "", origin }: { readonly host?: string | undefined; readonly origin?: string | undefined },
  names: ReadonlyArray<string>
): boolean => origin !== undefined && !isKnownHost(host, names)
