/** Builds `reefkv` as npm users get it, because its sources take several times as long to import. */
import { mkdir, symlink } from "node:fs/promises"
import { dirname, join } from "node:path"
import { ownRoot } from "../cluster/reefkv.ts"
import { killAtExit } from "../process/child.ts"
import { isTiny } from "../tiny.ts"

/** Returns the path of the package's main module. */
export const buildPackage = async (target: string, root = ownRoot): Promise<string> => {
  const packages = join(root, "packages")
  // The build would take longer than the whole benchmark.
  if (isTiny) return join(packages, "reefkv/src/index.ts")
  const build = Bun.spawn([process.execPath, join(packages, "reefkv/scripts/build.ts"), target], {
    stdout: "inherit",
    stderr: "inherit"
  })
  killAtExit(build)
  if ((await build.exited) !== 0) throw new Error("the package reefkv cannot be built")
  // `npm install` would put them there.
  const sqlite = dirname(Bun.resolveSync("better-sqlite3/package.json", join(packages, "engine-sqlite")))
  await mkdir(join(target, "node_modules"))
  await symlink(sqlite, join(target, "node_modules/better-sqlite3"))
  const locks = dirname(Bun.resolveSync("fs-native-extensions/package", join(ownRoot, "packages/base")))
  await symlink(locks, join(target, "node_modules/fs-native-extensions"))
  await mkdir(join(target, "node_modules/@harperfast"))
  const rocksdb = "node_modules/@harperfast/rocksdb-js"
  await symlink(join(packages, "engine-rocksdb", rocksdb), join(target, rocksdb))
  return join(target, "index.js")
}

/**
 * Makes JavaScript of a measured program in `folder`, and returns its path. For TypeScript, Node would load its compiler and
 * many of its own modules before the measurement begins.
 */
export const buildProgram = async (name: string, directory: string, folder = import.meta.dir): Promise<string> => {
  const outdir = join(directory, name)
  const entrypoints = [join(folder, `${name}.ts`)]
  const naming = { entry: "[name].mjs", chunk: "[name]-[hash].mjs" }
  // Without splitting, the libraries of a module that is imported on demand would be loaded at the start.
  await Bun.build({ entrypoints, outdir, naming, splitting: true, target: "node", packages: "external" })
  await symlink(join(ownRoot, "bench/node_modules"), join(outdir, "node_modules"))
  return join(outdir, `${name}.mjs`)
}
