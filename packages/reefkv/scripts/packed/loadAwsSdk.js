/**
 * Takes the place of archive's loadAwsSdk.ts in the package. It loads `awsSdk.cjs` by its path, so a program's bundler does not
 * compile the SDK. Frameworks copy that file, because traced.cjs names it.
 */
import { existsSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { fileURLToPath } from "node:url"

export const loadAwsSdk = async () => {
  const load = createRequire(import.meta.url)
  // In a bundle this module has left the package. An installation from git has the package in `dist`.
  const installed = (load.resolve.paths("reefkv") ?? []).flatMap((path) => [
    join(path, "reefkv"),
    join(path, "reefkv/dist")
  ])
  const folders = [dirname(fileURLToPath(import.meta.url)), ...installed]
  const path = folders.map((folder) => join(folder, "awsSdk.cjs")).find((file) => existsSync(file))
  if (path !== undefined) return load(path)
  throw new Error("awsSdk.cjs of the package reefkv is missing; copy it beside the bundle")
}
