/** Finds the definition of a collection in a module of the program. */
import { existsSync } from "node:fs"
import { resolve } from "node:path"
import { pathToFileURL } from "node:url"
import { type AnyCollection, isFields } from "@reefkv/database/internal/rows"
import { shown, textOf } from "@reefkv/format"
import { BadInput } from "./FileRow.ts"

/** The module can have its own copy of this package. */
const isCollection = (value: unknown): value is AnyCollection =>
  isFields(value) && typeof value["name"] === "string" && Array.isArray(value["keyTypes"]) && "schema" in value

/** `module` is a path, with `#` and the name of an export if several define the collection. */
export const loadDefinition = async (module: string, name: string): Promise<AnyCollection> => {
  const [, path = module, chosen] = existsSync(module) ? [] : (/^(.+)#([^#]+)$/.exec(module) ?? [])
  const wrong = (problem: string) => new BadInput(`--definition ${module}: ${problem}`)
  if (!existsSync(path)) throw wrong("there is no such file")
  const exports: object = await import(pathToFileURL(resolve(path)).href).catch((error: unknown) => {
    throw wrong(`the module cannot be loaded: ${textOf(error)}`)
  })
  // CommonJS has its exports in `default`, and programs often export one object with all collections.
  const candidates = Object.entries(exports)
    .flatMap(
      (entry): Array<[string, unknown]> =>
        isFields(entry[1]) && !isCollection(entry[1]) ? Object.entries(entry[1]) : [entry]
    )
    .flatMap(([exported, one]) => (isCollection(one) && (chosen ?? exported) === exported ? [{ exported, one }] : []))
  const found = candidates.filter(({ one }) => one.name === name)
  const [first] = found
  if (first === undefined) {
    const names = new Set(candidates.map(({ one }) => shown(one.name)))
    throw wrong(`it exports no collection ${shown(name)}; it has ${[...names].join(", ") || "none"}`)
  }
  if (found.every(({ one }) => one === first.one)) return first.one
  const names = found.map(({ exported }) => exported).join(" and ")
  throw wrong(`${names} define ${shown(name)}. Choose one, as in ${path}#${first.exported}`)
}
