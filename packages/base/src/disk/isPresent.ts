import { statSync } from "node:fs"
import { codeOf, isDenied } from "./codeOf.ts"

const codesOfNoFile = ["ENOENT", "ENOTDIR", "ELOOP", "ENAMETOOLONG"]

/**
 * Like `existsSync`, but throws on a disk error instead of returning false. A caller that mistook the file for absent
 * could overwrite or delete it.
 */
export const isPresent = (path: string): boolean => {
  try {
    return statSync(path, { throwIfNoEntry: false }) !== undefined
  } catch (cause) {
    if (isDenied(cause) || codesOfNoFile.includes(codeOf(cause))) return false
    throw cause
  }
}
