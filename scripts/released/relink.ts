/**
 * Many files of tests also import an internal name, which may move or go. Such an import is pointed at today's place of the name.
 * A name that is gone throws when it is used, so that only the tests that need it fail. Imports of public entries stay as they are.
 */
import { existsSync, readFileSync } from "node:fs"
import { basename, dirname, join, relative } from "node:path"
import { root } from "../tiers.ts"
import { renamed } from "./renamed.ts"
import { bareImport, publicEntry } from "./select.ts"

/** Deleted internal exports that tests use only to put a program together. The module has a substitute for each. */
const substituted: ReadonlySet<string> = new Set(["layerQueueControl", "LoadRowFiles", "rowFiles"])
const substitutes = join(root, "packages/reefkv/test/releases/deletedNames.ts")

/** Tests that hide from a client that its store is in their process unset these members of the internal `Stores`. */
const inProcessMembers = ["getNow: undefined, scanNow: undefined", "readNow: undefined"] as const

const namedImport = /^import \{([^}]*)\} from "((?:\.\.\/)+(?:[\w-]+\/)?src\/[^"]+|@reefkv\/[\w-]+\/internal[^"]*)"/gm
const dynamicImport = /(?<=import\(["`])(?:\.\.\/)+src\/[\w/]+\.ts/g

/** The folders below `packages` that have code which the releases had in `packages/reefkv/src`. */
const foldersOfReefkv: ReadonlyArray<string> = ["reefkv/src", "database/src", "ctl/src/transfer", "process/src/queues"]

const filesIn = (workspace: string): ReadonlyArray<string> =>
  (workspace === "reefkv" ? foldersOfReefkv : [`${workspace}/src`]).flatMap((folder) => [
    ...new Bun.Glob(`packages/${folder}/**/*.ts`).scanSync({ cwd: root, absolute: true })
  ])

const theOnly = (files: ReadonlyArray<string>): string | undefined => (files.length === 1 ? files[0] : undefined)

/** Of several files that export the name, it takes the one that has kept its file name. */
const declaring = (workspace: string, name: string, fileName: string): string | undefined => {
  const declaration = new RegExp(`^export (const|class|(async )?function\\*?) ${name}\\b`, "m")
  const files = filesIn(workspace).filter((file) => declaration.test(readFileSync(file, "utf8")))
  return theOnly(files) ?? theOnly(files.filter((file) => basename(file) === fileName))
}

/** Each package can resolve only its own dependencies. */
const packageOf = (file: string): string => join(root, /^packages\/[\w-]+/.exec(file)?.[0] ?? "packages/reefkv")

const importOf = async (binding: string, specifier: string, file: string): Promise<string> => {
  const [released = "", local = released] = binding.split(" as ")
  const path = specifier.startsWith(".")
    ? join(root, dirname(file), specifier)
    : Bun.resolveSync(specifier, packageOf(file))
  if (!renamed.has(released) && existsSync(path) && released in (await import(path))) {
    return `import { ${binding} } from "${specifier}";`
  }
  const name = renamed.get(released) ?? released
  const [, workspace = ""] = relative(root, path).split("/")
  const home = substituted.has(name) ? substitutes : declaring(workspace, name, basename(path))
  if (home !== undefined) return `import { ${name} as ${local} } from ${JSON.stringify(home)};`
  const refuse = `throw new Error("no single file of packages/${workspace} exports the internal name ${name}")`
  return `const ${local} = new Proxy(function () {}, new Proxy({}, { get() { ${refuse} } }));`
}

/** `file` is the path of the text from the root. Its lines keep their numbers. */
export const relinked = async (file: string, text: string): Promise<string> => {
  const folder = dirname(join(root, file))
  let result = text.replace(dynamicImport, (specifier) =>
    publicEntry.test(specifier) || existsSync(join(folder, specifier))
      ? specifier
      : (theOnly(filesIn("reefkv").filter((path) => basename(path) === basename(specifier))) ?? specifier)
  )
  result = result.replace(bareImport, (statement, specifier: string, workspace: string, fileName: string) => {
    if (publicEntry.test(specifier) || existsSync(join(folder, specifier))) return statement
    const home = theOnly(filesIn(workspace).filter((path) => basename(path) === fileName))
    return home === undefined ? statement : `import ${JSON.stringify(home)}`
  })
  for (const [statement, list = "", specifier = ""] of text.matchAll(namedImport)) {
    if (publicEntry.test(specifier)) continue
    const bindings = list.split(",").map((binding) => binding.trim())
    const values = bindings.filter((binding) => binding !== "" && !binding.startsWith("type "))
    const imports = await Promise.all(values.map((binding) => importOf(binding, specifier, file)))
    result = result.replace(statement, () => imports.join(" ") + statement.replace(/[^\n]/g, ""))
  }
  return result.replaceAll(...inProcessMembers)
}
