/**
 * Reads the target of a request. `URL` cannot: it removes segments such as `%2E` from a path, and decodes a query as UTF-8. Keys
 * in a target are bytes of any value.
 */

export interface RequestTarget {
  /** Both are still percent-encoded. */
  readonly path: string
  readonly queryText: string
}

/** Undefined if it is neither a path, nor a URL, nor the `*` of OPTIONS (RFC 9112, 3.2). */
export const parseTarget = (target: string): RequestTarget | undefined => {
  if (target === "*") return { path: target, queryText: "" }
  const [, origin, path = "", queryText = ""] = /^(https?:\/\/[^/?#]*)?([^?#]*)(?:\?([^#]*))?/i.exec(target) ?? []
  if (origin !== undefined && path === "") return { path: "/", queryText }
  return path.startsWith("/") ? { path, queryText } : undefined
}

/** The bytes of a percent-encoded text in which `+` is a space, as Go's `url.QueryUnescape`. Undefined: a `%` lacks its digits. */
export const unescapedBytes = (text: string): Uint8Array | undefined => {
  if (/%(?![0-9a-f]{2})/i.test(text)) return undefined
  const decoded = text.replace(/\+|%(..)/g, (_, digits?: string) =>
    digits === undefined ? " " : String.fromCharCode(Number.parseInt(digits, 16))
  )
  return Buffer.from(decoded, "latin1")
}

/** The first value of a name in a query, still percent-encoded; empty if there is none. */
export const encodedValue = (queryText: string, name: string): string =>
  queryText
    .split("&")
    .find((pair) => pair.startsWith(`${name}=`))
    ?.slice(name.length + 1) ?? ""
