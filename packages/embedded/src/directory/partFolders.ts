/** The folders of a node or an embedded database in which an engine has files. */
import { existsSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { PARTS } from "./engines.ts"

export const isFolder = (path: string): boolean => existsSync(path) && statSync(path).isDirectory()
export const isPartName = (name: string): boolean => /^(scheduler|store(-[1-9]\d*)?)$/.test(name)

/** Lists the folders of the directory's parts, with the scheduler first. */
export const partFolders = (directory: string): ReadonlyArray<string> =>
  [...readdirSync(directory).filter(isPartName).sort(), ...PARTS.map((name) => join("transactions", name))].filter(
    (name) => isFolder(join(directory, name))
  )
