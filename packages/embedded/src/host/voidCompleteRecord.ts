/**
 * The package `backup` records a complete archive together with the store's last timestamp limit (`markComplete` in its
 * reportFiles.ts). This start may write without a backup, so it makes that record void for the next start.
 */
import { existsSync, rmSync } from "node:fs"
import { join } from "node:path"
import { Effect } from "effect"
import { changeFiles } from "../directory/fileErrors.ts"

/** Allocating a timestamp raises the limit durably. That fails on a full disk, where the record can still be deleted. */
export const voidCompleteRecord = (directory: string, timestamp: Effect.Effect<bigint, unknown>) => {
  const path = join(directory, "scheduler", "backup-complete")
  if (!existsSync(path)) return Effect.void
  return Effect.catch(Effect.asVoid(timestamp), () =>
    changeFiles(`cannot delete ${path}`, () => rmSync(path, { force: true }))
  )
}
