/** Finds the definition of a collection in a module of the program. */
import { existsSync } from "node:fs"
import { resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { type AnyCollection, isFields, shown, textOf } from "@reefkv/database"
import { BadInput } from "./FileRow.ts"

/** Recognizes a collection by its structure, because the module may use its own copy of the library. */
const isCollection = (value: unknown): value is AnyCollection =>
  isFields(value) && typeof value["name"] === "string" && Array.isArray(value["keyTypes"]) && "schema" in value

interface Definitions {
  readonly names: ReadonlyArray<string>
  /** Throws unless exactly one collection has this name. */
  get(name: string): AnyCollection
}

/** `module` is a path. If several exports define the same collection, `#name` after the path selects one export. */
export const loadDefinitions = async (module: string): Promise<Definitions> => {
  const [, path = module, chosen] = existsSync(module) ? [] : (/^(.+)#([^#]+)$/.exec(module) ?? [])
  const wrong = (problem: string) => new BadInput(`--definition ${module}: ${problem}`)
  if (!existsSync(path)) throw wrong("there is no such file")
  const exports: object = await import(pathToFileURL(resolve(path)).href).catch((error: unknown) => {
    throw wrong(`the module cannot be loaded: ${textOf(error)}`)
  })
  // Also look inside exported objects: CommonJS puts its exports in `default`, and programs often export one object
  // with all collections.
  const candidates = Object.entries(exports)
    .flatMap(
      (entry): Array<[string, unknown]> =>
        isFields(entry[1]) && !isCollection(entry[1]) ? Object.entries(entry[1]) : [entry]
    )
    .flatMap(([exported, one]) => (isCollection(one) && (chosen ?? exported) === exported ? [{ exported, one }] : []))
  const names = [...new Set(candidates.map(({ one }) => one.name))]
  const get = (name: string): AnyCollection => {
    const found = candidates.filter(({ one }) => one.name === name)
    const [first] = found
    if (first === undefined) {
      throw wrong(
        `it exports no collection ${shown(name)}; it has ${names.map((one) => shown(one)).join(", ") || "none"}`
      )
    }
    if (found.every(({ one }) => one === first.one)) return first.one
    const rivals = found.map(({ exported }) => exported).join(" and ")
    throw wrong(`${rivals} define ${shown(name)}. Choose one, as in ${path}#${first.exported}`)
  }
  return { names, get }
}

export const loadDefinition = async (module: string, name: string): Promise<AnyCollection> =>
  (await loadDefinitions(module)).get(name)
