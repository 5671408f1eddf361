/** What the views of rows and of messages share. */

import type { CollectionRow, Count, FullValue, PageLinks, QueueProgress } from "@reefkv/server"
import { age, sentence, whole } from "../parts/format.ts"
import type { Answer } from "../state/useAnswer.ts"
import { listLink } from "./route.ts"

export interface CollectionProps {
  readonly collection: CollectionRow
  readonly query: URLSearchParams
}

/** Stands in for an answer that has not arrived, or that is a refusal. */
export const Pending = ({ error, value }: Answer<unknown>) =>
  error !== undefined ? (
    <p className="refusal" role="alert">
      {sentence(error)}
    </p>
  ) : (
    value === undefined && <p className="empty">Reading …</p>
  )

export const countText = ({ count, hasMore, isPartial }: Count): string =>
  `${hasMore ? "more than " : isPartial ? "at least " : ""}${whole(count)}`

export const waitText = ({ isOldestPartial, oldestWaitingMs = 0 }: Partial<QueueProgress>): string =>
  `the oldest message has waited ${isOldestPartial ? "at least " : ""}${age(oldestWaitingMs)}`

/** In UTC, as the dates in values are, and relative to the clock of the browser. */
export const Time = ({ iso }: { readonly iso: string | undefined }) => {
  if (iso === undefined) return null
  const ms = Date.parse(iso) - Date.now()
  const span = age(Math.abs(ms))
  return (
    <time dateTime={iso} title={new Date(iso).toString()}>
      {iso.replace("T", " ").replace(/\.\d+Z$/, " UTC")} <small>{ms > 0 ? `in ${span}` : `${span} ago`}</small>
    </time>
  )
}

export const Pages = (props: {
  readonly name: string
  readonly query: URLSearchParams
  readonly page: PageLinks | undefined
}) => {
  const { name, page, query } = props
  const to = (after?: string, before?: string) => listLink(name, { after, before }, query)
  return (
    <p className="pages">
      {(query.has("after") || query.has("before")) && <a href={to()}>First page</a>}
      {page?.previous !== undefined && <a href={to(undefined, page.previous)}>Previous</a>}
      {page?.next !== undefined && <a href={to(page.next)}>Next</a>}
    </p>
  )
}

export const Value = ({ isDamaged, value }: { readonly value: FullValue; readonly isDamaged: boolean }) => (
  <>
    <h3>Value</h3>
    {isDamaged && (
      <p className="refusal">This value is damaged, or another program has written it. These are its stored bytes.</p>
    )}
    {value.isCut && (
      <p className="notice">
        These are the first {whole(value.charsMax)} characters. <code>reefkv ctl rows --json</code> prints all of it.
      </p>
    )}
    <pre>{value.text}</pre>
  </>
)

export const versionText = (version: number): string =>
  version === 0
    ? "0, before any migration"
    : `${version}, after ${version === 1 ? "one migration" : `${version} migrations`}`
