/** The collections that programs have written, and the rows of one of them. */
import { useState } from "react"
import { whole } from "../parts/format.ts"
import { api } from "../state/api.ts"
import { Rows } from "./Rows.tsx"
import { useAnswer } from "./useAnswer.ts"

export const CollectionsView = () => {
  const { error, value: collections } = useAnswer(api.collections)
  const [chosen, choose] = useState<string>()
  const open = collections?.find(({ name }) => name === chosen) ?? collections?.[0]
  return (
    <div className="collections">
      <section aria-labelledby="collections">
        <h2 id="collections">Collections</h2>
        {error !== undefined && <p className="refusal">{error}</p>}
        {collections?.length === 0 && (
          <p className="empty">There are none yet. A collection appears with its first row.</p>
        )}
        <ul>
          {collections?.map(({ hasMore, name, rows }) => (
            <li key={name}>
              <button type="button" aria-pressed={name === open?.name} onClick={() => choose(name)}>
                <span>{name}</span> <small>{`${whole(rows)}${hasMore ? "+" : ""}`}</small>
              </button>
            </li>
          ))}
        </ul>
      </section>
      {open && <Rows key={open.name} collection={open} />}
    </div>
  )
}
