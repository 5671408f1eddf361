/**
 * Expands `~` in paths that no shell has expanded, such as paths in files, in environment variables, or in
 * `--flag=~/x`.
 */
import { existsSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"

/**
 * Replaces a leading `~` with the home directory. The path is left unchanged if it exists literally, under a folder
 * named `~` in the working directory. The first releases created such folders, and a store must still find its data
 * there.
 */
export const expandHome = (path: string): string =>
  /^~($|[/\\])/.test(path) && !existsSync(path) ? join(homedir(), path.slice(1)) : path
