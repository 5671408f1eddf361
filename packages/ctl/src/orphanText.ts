/** The line for a row whose parent is missing. */
import type { Orphan } from "@reefkv/database/internal/rows"
import { sourceLine } from "@reefkv/format/internal/browse"

export const orphanText = ({ key, parent, parentKey }: Orphan): string =>
  `row ${sourceLine(key)} refers to ${parent}${sourceLine(parentKey)}`
