/** The files of a directory with their hashes, to check that nothing changed. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"

/** Maps each path below `directory` to the size and hash of the file, or to `/` for a directory. */
export const directoryBytes = (directory: string): Readonly<Record<string, string>> => {
  const found: Record<string, string> = {}
  if (!existsSync(directory)) return found
  for (const name of readdirSync(directory, { recursive: true, encoding: "utf8" }).sort()) {
    const path = join(directory, name)
    found[name] = statSync(path).isDirectory()
      ? "/"
      : `${statSync(path).size} bytes, ${new Bun.CryptoHasher("sha256").update(readFileSync(path)).digest("hex")}`
  }
  return found
}
