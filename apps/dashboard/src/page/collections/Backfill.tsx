/** The unfinished backfill of a collection, with its progress. */
import type { CollectionRow } from "@reefkv/server"
import { counted, whole } from "../parts/format.ts"

export const Backfill = ({ collection: { backfill, hasMore, rows } }: { readonly collection: CollectionRow }) => {
  if (backfill === undefined) return null
  const { indexes, rows: visited } = backfill
  // Rows can have been deleted after the backfill has visited them.
  const hasTotal = !hasMore && visited <= rows
  return (
    <p className="notice" role="status">
      Filling the {indexes.length === 1 ? "index" : "indexes"} on{" "}
      <code>{indexes.map((fields) => (fields.length === 1 ? fields : `(${fields.join(", ")})`)).join(", ")}</code>:{" "}
      {hasTotal ? `${whole(visited)} of ${counted(rows, "row")}` : counted(visited, "row")} visited. A backfill advances
      only while a program that declares its indexes runs.
    </p>
  )
}
