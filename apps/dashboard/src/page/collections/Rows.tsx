/** A page of the rows of a collection: all of them, or those of a search. */
import type { RowsPage } from "@reefkv/server"
import { counted } from "../parts/format.ts"
import { Table } from "../parts/Table.tsx"
import { api } from "../state/api.ts"
import { queryWith } from "../state/route.ts"
import { useAnswer } from "../state/useAnswer.ts"
import { Backfill } from "./Backfill.tsx"
import { type CollectionProps, Pages, Pending, Time } from "./parts.tsx"
import { References } from "./References.tsx"
import { listLink, rowLink } from "./route.ts"
import { SearchForm } from "./SearchForm.tsx"

const RowTable = ({ columns, name, rows }: RowsPage & { readonly name: string }) => {
  const hasExpiries = rows.some(({ expires }) => expires !== undefined)
  const titles = columns.map((column) => (column === "" ? "Value" : column))
  return (
    <Table columns={["Key", ...titles, ...(hasExpiries ? ["Expires"] : [])]}>
      {rows.map(({ expires, id, isDamaged, keyText, previews }) => (
        <tr key={id}>
          <th scope="row">
            <code title={keyText}>
              <a href={rowLink(name, id)}>{keyText}</a>
            </code>
            {isDamaged && <small className="bad">cannot be decoded</small>}
          </th>
          {columns.map((column, at) => (
            <td key={column}>
              <code title={previews[at]}>{previews[at]}</code>
            </td>
          ))}
          {hasExpiries && (
            <td>
              <Time iso={expires} />
            </td>
          )}
        </tr>
      ))}
    </Table>
  )
}

export const Rows = ({ collection, query }: CollectionProps) => {
  const { indexes, name } = collection
  const answer = useAnswer(api.rows, queryWith({ collection: name }, query))
  const page = answer.value
  const isSearch = query.has("find") || query.has("index")
  const index = indexes?.find((one) => one.name === query.get("index"))
  return (
    <>
      <h2>{isSearch ? <a href={listLink(name)}>{name}</a> : name}</h2>
      <References collection={collection} />
      <Backfill collection={collection} />
      <SearchForm collection={collection} query={query} />
      {index?.isFilling && (
        <p className="notice">This index is still being filled, so the search can miss older rows.</p>
      )}
      <Pending {...answer} />
      {page?.rows.length === 0 && (
        <p className="empty">
          {page.next !== undefined ? "No rows on this page." : isSearch ? "No row matches." : "No rows."}
        </p>
      )}
      {page !== undefined && page.rows.length > 0 && <RowTable name={name} {...page} />}
      {page?.expired !== undefined && (
        <p className="empty">Not shown: {counted(page.expired, "expired row")} that a program has yet to delete.</p>
      )}
      <Pages name={name} query={query} page={page} />
    </>
  )
}
