/**
 * The request of the Keys view, in its form and in the address: `#keys?op=scan&key=a&end=b&kind=raw&from=ab`.
 * Opening an address runs a get or a scan. For a put or a delete it only fills the form, so that no link or reload writes.
 */
import type { KeyRequest } from "@reefkv/server"
import { queryWith, withQuery } from "../state/route.ts"

export const operations = { get: "get", put: "put", scan: "scan", delete: "delete" } as const

export interface Entry {
  readonly key: string
  readonly value: string
}

/** What the form holds. */
export interface KeyDraft {
  readonly op: keyof typeof operations
  /** One, but for a transaction that writes several. A scan starts at the first key. */
  readonly entries: readonly [Entry, ...ReadonlyArray<Entry>]
  /** The key before which a scan ends. */
  readonly end: string
  /** Undefined leaves it to the cluster: what its API version is for. */
  readonly isTransaction: boolean | undefined
}

export const blank: Entry = { key: "", value: "" }
const SCAN_LIMIT = 50

export const isRead = ({ op }: Pick<KeyDraft, "op">): boolean => op === "get" || op === "scan"

export const kindOf = (isTransaction: boolean): string => (isTransaction ? "transactional" : "raw")

/** `from` is the first key of a scan's later page. */
export const requestOf = ({ op, entries, end, isTransaction }: KeyDraft, from?: string): KeyRequest => {
  const [{ key, value }, ...also] = entries
  const way = isTransaction === undefined ? {} : { isTransaction }
  if (op === "put") return { op, key, value, ...way, ...(isTransaction && also.length > 0 ? { also } : {}) }
  if (op === "scan") return { op, start: from ?? key, end, limit: SCAN_LIMIT, ...way }
  return { op, key, ...way }
}

export const draftOf = (query: URLSearchParams): KeyDraft => ({
  op: Object.values(operations).find((op) => op === query.get("op")) ?? "get",
  entries: [{ key: query.get("key") ?? "", value: "" }],
  end: query.get("end") ?? "",
  isTransaction: [true, false].find((isTransaction) => kindOf(isTransaction) === query.get("kind"))
})

/** Values are left out, because the browser's history would keep them. */
export const linkOf = ({ op, entries: [{ key }], end, isTransaction }: KeyDraft, from?: string): string =>
  withQuery(
    "#keys",
    queryWith({
      op,
      key,
      end: op === "scan" && end !== "" ? end : undefined,
      kind: isTransaction === undefined ? undefined : kindOf(isTransaction),
      from
    })
  )
