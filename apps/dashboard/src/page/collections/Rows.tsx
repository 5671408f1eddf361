import type { CollectionRow, RowsPage } from "@reefkv/server/dashboard"
import { type SubmitEvent, useCallback, useState } from "react"
import { api } from "../state/api.ts"
import { useAnswer } from "./useAnswer.ts"

interface Search {
  readonly prefix: ReadonlyArray<string>
  readonly reverse: boolean
  /** Where each page after the first begins, up to the one that is shown. */
  readonly pages: ReadonlyArray<string>
}

const Table = ({ columns, rows }: RowsPage) => {
  const hasExpiries = rows.some(({ expires }) => expires !== undefined)
  if (rows.length === 0) return <p className="empty">No rows.</p>
  return (
    <div className="scroll">
      <table>
        <thead>
          <tr>
            <th scope="col">Key</th>
            {columns.map((name) => (
              <th key={name} scope="col">
                {name === "" ? "Value" : name}
              </th>
            ))}
            {hasExpiries && <th scope="col">Expires</th>}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ cells, expires, key }) => (
            <tr key={key}>
              <th scope="row">
                <code>{key}</code>
              </th>
              {columns.map((name, at) => (
                <td key={name}>
                  <code>{cells[at]}</code>
                </td>
              ))}
              {hasExpiries && <td>{expires && new Date(expires).toLocaleString()}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

export const Rows = ({ collection: { index, key, name, unique } }: { readonly collection: CollectionRow }) => {
  const [search, setSearch] = useState<Search>({ prefix: [], reverse: false, pages: [] })
  const ask = useCallback(() => api.rows({ ...search, collection: name, after: search.pages.at(-1) }), [name, search])
  const { error, value: page } = useAnswer(ask)
  const find = (event: SubmitEvent<HTMLFormElement>): void => {
    event.preventDefault()
    const form = new FormData(event.currentTarget)
    const parts = form.getAll("part").map(String)
    setSearch({ prefix: parts.slice(0, parts.findLastIndex(Boolean) + 1), reverse: form.has("reverse"), pages: [] })
  }
  const indexes = [...unique.map((field) => `${field} (unique)`), ...index]
  const { pages } = search
  const next = page?.next
  return (
    <section aria-labelledby="rows">
      <h2 id="rows">{name}</h2>
      {indexes.length > 0 && <p className="empty">Indexes: {indexes.join(", ")}</p>}
      <form onSubmit={find}>
        {key
          .map((type, at) => ({ type, label: `Key part ${at + 1}` }))
          .map(({ label, type }) => (
            <input key={label} name="part" aria-label={label} placeholder={type} size={12} autoComplete="off" />
          ))}
        <label>
          <input type="checkbox" name="reverse" /> Last first
        </label>
        <button type="submit">Show</button>
      </form>
      {error !== undefined && <p className="refusal">{error}</p>}
      {page && <Table {...page} />}
      <p className="pages">
        {pages.length > 0 && (
          <button type="button" onClick={() => setSearch({ ...search, pages: pages.slice(0, -1) })}>
            Previous
          </button>
        )}
        {next !== undefined && next !== pages.at(-1) && (
          <button type="button" onClick={() => setSearch({ ...search, pages: [...pages, next] })}>
            Next
          </button>
        )}
      </p>
    </section>
  )
}
