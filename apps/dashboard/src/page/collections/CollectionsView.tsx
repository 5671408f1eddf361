/** The collections and queues that programs have written, and the one that the address names. */
import type { CollectionRow } from "@reefkv/server"
import { type ReactNode, useEffect, useState } from "react"
import { whole } from "../parts/format.ts"
import { api } from "../state/api.ts"
import { useHash } from "../state/route.ts"
import { RefreshContext, useAnswer } from "../state/useAnswer.ts"
import { MessageView } from "./MessageView.tsx"
import { Pending } from "./parts.tsx"
import { QueueView } from "./QueueView.tsx"
import { QueueChanges } from "./queueChanges.tsx"
import { Rows } from "./Rows.tsx"
import { RowView } from "./RowView.tsx"
import { type CollectionsRoute, listLink, routeOf } from "./route.ts"

const Size = ({ collection: { backfill, hasMore, queue, rows } }: { readonly collection: CollectionRow }) => {
  const short = (count: number, isMore: boolean) => `${whole(count)}${isMore ? "+" : ""}`
  if (queue === undefined)
    return (
      <small>
        {short(rows, hasMore)}
        {backfill && ", filling"}
      </small>
    )
  const { dead, waiting } = queue
  return (
    <small>
      {short(waiting.count, waiting.hasMore)} waiting
      {dead.count > 0 && <span className="bad">, {short(dead.count, dead.hasMore)} dead</span>}
    </small>
  )
}

const Group = (props: {
  readonly title: string
  readonly members: ReadonlyArray<CollectionRow>
  readonly open: string | undefined
}) =>
  props.members.length > 0 && (
    <section aria-label={props.title}>
      <h2>{props.title}</h2>
      <ul>
        {props.members.map((one) => (
          <li key={one.name}>
            <a href={listLink(one.name)} aria-current={one.name === props.open ? "page" : undefined}>
              <bdi>{one.name}</bdi> <Size collection={one} />
            </a>
          </li>
        ))}
      </ul>
    </section>
  )

const Open = ({ collection, noun, query }: CollectionsRoute & { readonly collection: CollectionRow }) => {
  const { name, queue } = collection
  if (noun === "row") return <RowView collection={collection} query={query} />
  if (noun === "message") return <MessageView name={name} query={query} />
  if (noun !== "") return <Pending error={`the address has "${noun}" where "row" or "message" belongs`} />
  return queue === undefined ? <Rows collection={collection} query={query} /> : <QueueView name={name} query={query} />
}

const Browser = ({ onRefresh }: { readonly onRefresh: () => void }) => {
  const hash = useHash()
  const route = routeOf(hash)
  const answer = useAnswer(api.collections)
  // biome-ignore lint/correctness/useExhaustiveDependencies: a link at the end of a long page leads to the top of the next
  useEffect(() => void scrollTo(0, 0), [hash])
  const all = answer.value ?? []
  const collections = all.filter(({ queue }) => queue === undefined)
  const queues = all.filter(({ queue }) => queue !== undefined)
  const open = route.name === undefined ? (collections[0] ?? queues[0]) : all.find(({ name }) => name === route.name)
  return (
    <div className="collections">
      <div className="names">
        <Group title="Collections" members={collections} open={open?.name} />
        <Group title="Queues" members={queues} open={open?.name} />
      </div>
      <section className="open">
        <button type="button" className="refresh" onClick={onRefresh}>
          Refresh
        </button>
        <Pending {...answer} />
        {open !== undefined ? (
          <Open key={open.name} collection={open} {...route} />
        ) : route.name !== undefined ? (
          answer.value && <Pending error={`there is no collection or queue ${JSON.stringify(route.name)}`} />
        ) : (
          answer.value && (
            <p className="empty">There are no collections yet. A collection appears with its first row.</p>
          )
        )}
      </section>
    </div>
  )
}

/** The children are shown above it, and are refreshed with it. */
export const CollectionsView = ({ children }: { readonly children?: ReactNode }) => {
  const [refreshes, setRefreshes] = useState(0)
  const refresh = () => setRefreshes((before) => before + 1)
  return (
    <RefreshContext value={refreshes}>
      {children}
      <QueueChanges onChanged={refresh}>
        <Browser onRefresh={refresh} />
      </QueueChanges>
    </RefreshContext>
  )
}
