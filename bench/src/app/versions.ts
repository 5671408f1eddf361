/** The versions of ReefKV that `bench app` can measure: checkouts, and packages that are built already. */
import { existsSync } from "node:fs"
import { join, resolve } from "node:path"
import { buildPackage } from "../embedded/buildPackage.ts"

export interface Version {
  readonly folder: string
  /** Returns the package's main module. Only a checkout writes to `target`. */
  readonly build: (target: string) => Promise<string>
}

export const ownVersion: Version = { folder: ".", build: (target) => buildPackage(target) }

/** `folder` is a checkout, a package, or a project that has installed the package. */
export const versionIn = (flag: string, folder: string): Version => {
  const root = resolve(folder)
  if (existsSync(join(root, "packages/reefkv/node_modules")))
    return { folder, build: (target) => buildPackage(target, root) }
  const isBuilt = (path: string) => ["index.js", "reefkv.js"].every((file) => existsSync(join(path, file)))
  const built = [join(root, "node_modules/reefkv"), root].find(isBuilt)
  if (built !== undefined) return { folder, build: async () => join(built, "index.js") }
  throw new Error(`--${flag}: ${folder} is no checkout in which \`bun install\` has run, and no built package`)
}
