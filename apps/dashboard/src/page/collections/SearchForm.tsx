/** Finds rows by their key or by an index. A search only changes the address. */
import type { IndexRow } from "@reefkv/server"
import { type SubmitEvent, useState } from "react"
import { open } from "../state/route.ts"
import type { CollectionProps } from "./parts.tsx"
import { listLink } from "./route.ts"

interface Fields {
  /** The place of the index in the list; -1 stands for the key. */
  readonly chosen: number
  readonly typed: ReadonlyArray<string>
  readonly isReversed: boolean
}

const indexTitle = ({ fields, isFilling, isUnique, options = [] }: IndexRow): string =>
  [...(isUnique ? ["unique"] : []), ...options, ...(isFilling ? ["being filled"] : [])].reduce(
    (title, note) => `${title} (${note})`,
    fields.join(", ")
  )

export const SearchForm = ({ collection, query }: CollectionProps) => {
  const { indexes = [], key, name } = collection
  const inAddress: Fields = {
    chosen: indexes.findIndex((one) => one.name === query.get("index")),
    typed: query.getAll(query.has("index") ? "value" : "find"),
    isReversed: query.has("reverse")
  }
  // What the user is typing belongs to one address. After the browser has gone to another, the fields show the search of that one.
  const [edited, setEdited] = useState<Fields & { readonly query: string }>()
  const fields = edited?.query === String(query) ? edited : inAddress
  const edit = (changes: Partial<Fields>) => setEdited({ ...fields, ...changes, query: String(query) })
  const { chosen, isReversed, typed } = fields
  const index = indexes[chosen]
  const labels = index?.fields ?? ["Key"]
  const search = (event: SubmitEvent<HTMLFormElement>): void => {
    event.preventDefault()
    const texts = labels.map((_, at) => typed[at]?.trim() ?? "")
    const given = texts.slice(0, texts.findLastIndex(Boolean) + 1)
    const reverse = isReversed ? "" : undefined
    open(listLink(name, index === undefined ? { find: given, reverse } : { index: index.name, value: given, reverse }))
    setEdited(undefined)
  }
  return (
    <form onSubmit={search}>
      {indexes.length > 0 && (
        <select
          aria-label="Search by"
          value={chosen}
          onChange={(event) => edit({ chosen: Number(event.target.value), typed: [] })}
        >
          <option value={-1}>By key</option>
          {indexes.map((one, at) => (
            <option key={one.name} value={at}>
              By {indexTitle(one)}
            </option>
          ))}
        </select>
      )}
      {labels.map((label, at) => (
        <input
          key={label}
          aria-label={label}
          placeholder={index === undefined && key.length > 0 ? `[${key.join(", ")}]` : label}
          value={typed[at] ?? ""}
          onChange={({ target }) => edit({ typed: labels.map((_, i) => (i === at ? target.value : (typed[i] ?? ""))) })}
          autoComplete="off"
          autoCapitalize="off"
          spellCheck={false}
        />
      ))}
      <label>
        <input type="checkbox" checked={isReversed} onChange={({ target }) => edit({ isReversed: target.checked })} />{" "}
        Last first
      </label>
      <button type="submit" className="main">
        Search
      </button>
      <small className="hint">
        {index === undefined ? (
          <>
            Type a key or its first parts: <code>["ada", 7]</code> or <code>"ada"</code>. Quotes are optional.
          </>
        ) : (
          <>
            Type a text, a number, or a day or time in UTC (<code>2027-01-31</code>). In quotes, it is only a text.
          </>
        )}{" "}
        End with * to search by prefix: <code>ad*</code>
      </small>
    </form>
  )
}
