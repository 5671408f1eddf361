/**
 * Parses the target of an HTTP request. Keys in a target can be arbitrary bytes, so the `URL` class is unsuitable: it
 * removes segments such as `%2E` from a path, and decodes a query as UTF-8.
 */

export interface RequestTarget {
  /** `path` and `queryText` are still percent-encoded. */
  readonly path: string
  readonly queryText: string
}

/**
 * Splits a target into path and query. Returns undefined unless the target is a path, a URL, or the `*` of OPTIONS (RFC
 * 9112, 3.2).
 */
export const parseTarget = (target: string): RequestTarget | undefined => {
  if (target === "*") return { path: target, queryText: "" }
  const [, origin, path = "", queryText = ""] = /^(https?:\/\/[^/?#]*)?([^?#]*)(?:\?([^#]*))?/i.exec(target) ?? []
  if (origin !== undefined && path === "") return { path: "/", queryText }
  return path.startsWith("/") ? { path, queryText } : undefined
}

/**
 * Decodes percent-encoded text to bytes, with `+` as a space, like Go's `url.QueryUnescape`. Returns undefined if a `%`
 * is not followed by two hex digits.
 */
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
