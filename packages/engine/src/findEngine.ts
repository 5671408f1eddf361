/** Finds the module that a user has named as an engine, without running any of its code. */
import { existsSync, readFileSync, statSync } from "node:fs"
import { dirname, isAbsolute, join, resolve } from "node:path"
import { expandHome } from "@reefkv/base"
import { exports as exportsOf } from "resolve.exports"
import { isEngineKind } from "./engineKinds.ts"

/**
 * Returns the name of a built-in engine, or the absolute path of a module. Throws an Error that says what is missing. A
 * relative path starts at the folder of `configFile`, or else at the working directory. A package is resolved from
 * these two folders, and then from the main program.
 */
export const findEngine = (name: string, configFile?: string): string => {
  if (isEngineKind(name.toLowerCase())) return name.toLowerCase()
  const base = configFile === undefined ? resolve() : dirname(resolve(expandHome(configFile)))
  const given = name.startsWith("file:") ? process.getBuiltinModule("node:url").fileURLToPath(name) : expandHome(name)
  const path = resolve(base, given)
  if (!isAbsolute(given) && !given.startsWith(".")) {
    const [, packageName = "", subpath = ""] = /^((?:@[^/]+\/)?[^/]+)(.*)$/.exec(name) ?? []
    const starts = packageName === "" ? [] : [base, resolve(), resolve(process.argv[1] ?? "")]
    const [folder] = starts.flatMap((start) => packageFolder(packageName, start) ?? [])
    if (folder !== undefined) return entryOf(folder, subpath)
    const canBePath = /^[^@].*[/\\.]/.test(name)
    if (!canBePath) throw new Error(`no package of this name is installed in ${base}`)
  }
  if (!existsSync(path)) throw new Error(`there is no file ${path}`)
  return statSync(path).isDirectory() ? entryOf(path, "") : path
}

/**
 * Searches the `node_modules` folders from `from` upwards for a package. The runtime's resolver is not used, because
 * outside a project Bun's resolver would download a package with a mistyped name.
 */
const packageFolder = (name: string, from: string): string | undefined => {
  const folder = join(from, "node_modules", name)
  if (existsSync(folder)) return folder
  return dirname(from) === from ? undefined : packageFolder(name, dirname(from))
}

/**
 * Returns the path of a package's entry module. The `exports` field is resolved here, because Node can resolve from a
 * given folder only with `require`, which fails for a package that has only the `import` condition.
 */
const entryOf = (folder: string, subpath: string): string => {
  const manifest = join(folder, "package.json")
  const fields = existsSync(manifest) ? JSON.parse(readFileSync(manifest, "utf8")) : {}
  const [exported] = exportsOf(fields, `.${subpath}`, { conditions: process.versions.bun ? ["bun"] : [] }) || []
  if (exported !== undefined) return join(folder, exported)
  const require = process.getBuiltinModule("node:module").createRequire(manifest)
  try {
    return require.resolve(join(folder, subpath))
  } catch (cause) {
    throw new Error(`${join(folder, subpath)} has no module to import`, { cause })
  }
}
