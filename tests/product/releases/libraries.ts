/**
 * Bundles the library of a checkout, for tests that start it many times with an embedded SQLite store. A process loads the
 * bundle in less than half of the time that it needs for the sources.
 */
import { mkdtempSync } from "node:fs"
import { dirname, join } from "node:path"
import type { BunPlugin } from "bun"

/** The library finds its binary beside its own files. */
const withInstalledSqlite: BunPlugin = {
  name: "installed SQLite",
  setup: (build) => {
    build.onResolve({ filter: /^better-sqlite3$/ }, ({ importer, path }) => ({
      path: Bun.resolveSync(path, dirname(importer)),
      external: true
    }))
  }
}

const bundle = async (checkout: string, outdir: string): Promise<string> => {
  const entries = ["reefkv/src/index.ts", "engine-sqlite/src/checkpointWorker.ts"]
  await Bun.build({
    entrypoints: entries.map((entry) => join(checkout, "packages", entry)),
    outdir,
    naming: { entry: "[name].js" },
    target: "bun",
    splitting: true,
    plugins: [withInstalledSqlite]
  })
  return join(outdir, "index.js")
}

/** The returned function gives the path of a checkout's library. It bundles each checkout once, into `folder`. */
export const librariesIn = (folder: string) => {
  const libraries = new Map<string, Promise<string>>()
  return (checkout: string): Promise<string> => {
    const library = libraries.get(checkout) ?? bundle(checkout, mkdtempSync(join(folder, "library-")))
    libraries.set(checkout, library)
    return library
  }
}
