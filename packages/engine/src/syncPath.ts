import { statSync } from "node:fs"
import { syncDirectory, syncFile } from "@reefkv/disk"

/** Syncs a file or a directory. After a file was created or renamed its directory must be synced too, or the new name can be lost. */
export const syncPath = (path: string): void => (statSync(path).isDirectory() ? syncDirectory(path) : syncFile(path))
