/** The line for a row whose parent is missing. */
import type { Orphan } from "@reefkv/database"
import { sourceLine } from "@reefkv/database"

export const orphanText = ({ key, parent, parentKey }: Orphan): string =>
  `row ${sourceLine(key)} refers to ${parent}${sourceLine(parentKey)}`
