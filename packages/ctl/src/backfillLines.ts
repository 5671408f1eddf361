/** Describes the unfinished backfills, for `status` and `collections`. */
import { plural } from "@reefkv/backup"
import type { Backfill } from "@reefkv/database"
import { terminalLine } from "@reefkv/wire"

export type NamedBackfill = Backfill & { readonly collection: string }

export const fieldsText = (fields: ReadonlyArray<string>): string =>
  fields.length === 1 ? fields.join() : JSON.stringify(fields)

export const backfillLines = (backfills: ReadonlyArray<NamedBackfill>): ReadonlyArray<string> =>
  backfills.length === 0
    ? []
    : [
        ...backfills.map(({ collection, indexes, rows }) =>
          terminalLine(
            `backfill  ${collection}: filling ${indexes.map(fieldsText).join(", ")}; ${plural(rows, "row")} visited`
          )
        ),
        "          A backfill advances only while a program that declares its indexes runs."
      ]
