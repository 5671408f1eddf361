import { existsSync } from "node:fs"
import { join } from "node:path"

/** The entry of the package `name` in a checkout to compare with. Up to 0.13, its exports were in the package `before`. */
export const entryIn = (root: string, before: string, name: string): string => {
  const earlier = join(root, "packages", before, "src/index.ts")
  return existsSync(earlier) ? earlier : join(root, "packages", name, "src/index.ts")
}
