/**
 * A package has one entry, which exports all that other packages use. The build and the import rules need to know which
 * file stands behind each name, so they read imports as if they named that file.
 */
import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import type { BunPlugin } from "bun"

export interface Definition {
  readonly path: string
  /** The name that the file exports, or `*` for the whole module. */
  readonly name: string
  /** Set if the entry itself defines the name. A bundler must then resolve it, because it can have a variant for browsers. */
  readonly specifier?: string
}

const forwarding = /^export (?:type )?(?:\{([^}]*)\}|\* as (\w+)) from "([^"]+)"/gm
const ofPackage = /^(import|export) (type )?\{([^}]*)\} from "(@reefkv\/[^"]+)";?/gm
const wholeOfPackage =
  /(?:\bimport\(\s*|^import |^(?:import|export) (?:type )?\* (?:as \w+ )?from )"(@reefkv\/[^"]+)"/gm

/** Parses the text between the braces of an import or an export. */
const specifiersOf = (list: string) =>
  Array.from(list.matchAll(/(type )?(\w+)(?: as (\w+))?/g), ([, type = "", name = "", alias]) => ({
    type,
    name,
    local: alias ?? name
  }))

const entries = new Map<string, ReadonlyMap<string, Definition>>()

const forwardedBy = (entry: string): ReadonlyMap<string, Definition> =>
  new Map(
    [...readFileSync(entry, "utf8").matchAll(forwarding)].flatMap(([, list = "", namespace, from = ""]) => {
      const path = join(dirname(entry), from)
      const names = namespace === undefined ? specifiersOf(list) : [{ name: "*", local: namespace }]
      return names.map(({ local, name }): [string, Definition] => [local, { path, name }])
    })
  )

/** `importer` is the absolute path of the file that imports `name` from `specifier`. */
export const definitionOf = (importer: string, specifier: string, name: string): Definition => {
  const entry = Bun.resolveSync(specifier, dirname(importer))
  const forwarded = entries.get(entry) ?? forwardedBy(entry)
  entries.set(entry, forwarded)
  return forwarded.get(name) ?? { path: entry, name, specifier }
}

/** The files that define the names which `source` imports from other packages. An import of a whole entry uses all its names. */
export const importedFiles = (importer: string, source: string): ReadonlyArray<string> => [
  ...[...source.matchAll(ofPackage)].flatMap(([, , , list = "", specifier = ""]) =>
    specifiersOf(list).map(({ name }) => definitionOf(importer, specifier, name).path)
  ),
  ...[...source.matchAll(wholeOfPackage)].flatMap(([, specifier = ""]) =>
    Array.from(forwardedBy(Bun.resolveSync(specifier, dirname(importer))).values(), ({ path }) => path)
  )
]

/** Rewrites the imports from other packages. Each line keeps its number, so source maps stay right. */
export const pastEntries = (
  importer: string,
  source: string,
  specifierOf = (defined: Definition): string => defined.specifier ?? defined.path
): string =>
  source.replace(ofPackage, (all: string, word: string, allTypes: string | undefined, list: string, from: string) => {
    const statements = specifiersOf(list).map(({ local, name, type }) => {
      const defined = definitionOf(importer, from, name)
      const clause = defined.name === "*" ? `* as ${local}` : `{ ${defined.name} as ${local} }`
      return `${word} ${allTypes ?? type}${clause} from ${JSON.stringify(specifierOf(defined))};`
    })
    return statements.join(" ") + all.replace(/[^\n]/g, "")
  })

/** Lets a bundler see only the files that are used. Otherwise it would also resolve, and maybe load, the rest of each package. */
export const withoutEntries: BunPlugin = {
  name: "without entries",
  setup: (build) => {
    build.onLoad({ filter: /[\\/](packages|apps|tests)[\\/][\w-]+[\\/]src[\\/].*\.tsx?$/ }, ({ loader, path }) =>
      path.includes("node_modules") ? undefined : { contents: pastEntries(path, readFileSync(path, "utf8")), loader }
    )
  }
}
