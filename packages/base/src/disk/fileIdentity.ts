import { statSync } from "node:fs"

/**
 * The inode number of the file at this path. While a process keeps a file open, no other file gets its number. The result is "unknown"
 * after an error that can be temporary, which says nothing about the file.
 */
export const fileIdentity = (path: string): bigint | "absent" | "unknown" => {
  try {
    return statSync(path, { bigint: true, throwIfNoEntry: false })?.ino ?? "absent"
  } catch {
    return "unknown"
  }
}
