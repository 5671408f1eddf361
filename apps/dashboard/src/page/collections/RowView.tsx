/** One row in full, with links to the rows that share a part of its key or an indexed value. */
import { bytes } from "../parts/format.ts"
import { api } from "../state/api.ts"
import { queryWith } from "../state/route.ts"
import { useAnswer } from "../state/useAnswer.ts"
import { type CollectionProps, Pending, Time, Value, versionText } from "./parts.tsx"
import { listLink } from "./route.ts"

export const RowView = ({ collection, query }: CollectionProps) => {
  const { indexes, name } = collection
  const answer = useAnswer(api.row, queryWith({ collection: name }, query))
  const row = answer.value
  const prefixes = row?.key.slice(1).map((_, at) => `[${row.key.slice(0, at + 1).join(", ")}]`) ?? []
  const related = [
    ...prefixes.map((find) => ({ label: "key begins with", text: find, href: listLink(name, { find }) })),
    ...(row?.searches ?? []).map(({ index, values }) => ({
      label: indexes?.find((one) => one.name === index)?.fields.join(", ") ?? index,
      text: values.join(", "),
      href: listLink(name, { index, value: values })
    }))
  ]
  return (
    <>
      <h2>
        <a href={listLink(name)}>{name}</a> / <code>{row ? `[${row.key.join(", ")}]` : query.get("id")}</code>
      </h2>
      <Pending {...answer} />
      {row && (
        <>
          <dl>
            <dt>Expires</dt>
            <dd>{row.expires === undefined ? "never" : <Time iso={row.expires} />}</dd>
            <dt>Version</dt>
            <dd>{versionText(row.version)}</dd>
            <dt>Size</dt>
            <dd>{bytes(row.bytes)}</dd>
            {related.length > 0 && <dt>Related rows</dt>}
            {related.map(({ href, label, text }) => (
              <dd key={href}>
                <a href={href}>
                  {label} <code>{text}</code>
                </a>
              </dd>
            ))}
          </dl>
          <Value value={row.value} isDamaged={row.isDamaged} />
        </>
      )}
    </>
  )
}
