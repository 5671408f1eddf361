/** Paths that no shell has expanded: those in files and variables, and in `--flag=~/x`. */
import { existsSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"

/**
 * `~/reef` is in the home directory. If the working directory has `~/reef` under that very name, it is meant: the first
 * releases made such a directory, and a store must find its data.
 */
export const expandHome = (path: string): string =>
  /^~($|[/\\])/.test(path) && !existsSync(path) ? join(homedir(), path.slice(1)) : path
