/** The directories in which a life can begin: a new one, or one that a release has written. */
import { cpSync } from "node:fs"
import { join } from "node:path"
import { people } from "../releases/agedSample.ts"
import { archivesOf, hasTransactions, unpack } from "../releases/archives.ts"
import { rawPairs, users } from "../releases/sample.ts"

export const origins = ["new", ...archivesOf("embedded"), ...archivesOf("aged")]

/** Puts the origin into the directory, and returns what `readInherited` must find for the rest of the life. */
export const beginFrom = async (origin: string, directory: string) => {
  const nothing = { rawPairs: [], users: [], people: [] }
  if (origin === "new") return nothing
  const isAged = origin.includes("/aged")
  const hasUsers = !isAged && hasTransactions(origin)
  using files = await unpack(origin)
  cpSync(join(files.directory, hasUsers ? "store-collections" : "store"), directory, { recursive: true })
  return { ...nothing, ...(hasUsers ? { users } : { rawPairs }), ...(isAged && { people }) }
}
