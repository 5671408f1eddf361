import { statSync } from "node:fs"
import { codeOf, isDenied } from "./codeOf.ts"

const codesOfNoFile = ["ENOENT", "ENOTDIR", "ELOOP", "ENAMETOOLONG"]

/** Like `existsSync`, but throws if the disk fails. A caller that took such a file for absent could replace or delete it. */
export const isPresent = (path: string): boolean => {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined
  } catch (cause) {
    if (isDenied(cause) || codesOfNoFile.includes(codeOf(cause))) return false
    throw cause
  }
}
