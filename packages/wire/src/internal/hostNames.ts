/**
 * The host names under which the HTTP ports serve browsers. Any site can point its own name at this machine (DNS rebinding). Its
 * pages then have the same origin as the port, and only the name in the header `Host` tells them from our own pages.
 */

const ipAddress = /^(\d{1,3}(\.\d{1,3}){3}|\[[0-9a-f:.]+\])$/

/** `host` is the header's value. IP addresses and `localhost` are always known, because no site controls them. */
export const isKnownHost = (host: string, names: ReadonlyArray<string>): boolean => {
  const name = host.replace(/:\d*$/, "").toLowerCase()
  if (name === "" || ipAddress.test(name) || name === "localhost" || name.endsWith(".localhost")) return true
  return names.some((known) => known.toLowerCase() === name)
}

/** Every HTTP listener refuses such a request before it looks at the route. Programs send no `Origin`, and may use any name. */
export const isPageOfUnknownHost = (
  { host = "", origin }: { readonly host?: string | undefined; readonly origin?: string | undefined },
  names: ReadonlyArray<string>
): boolean => origin !== undefined && !isKnownHost(host, names)
