/** The declarations in the source of all packages, by name. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { type ClassMember, type ModuleItem, parseSync, type Span } from "@swc/core"

/** A top-level function or const, or a member of a top-level class. */
export interface Declaration {
  /** The declared name. A member of a class is named `Class.member`. */
  readonly name: string
  /** The file's path, relative to `packages/`. */
  readonly file: string
  /** The declaration's offsets in the file's text. `end` is exclusive. */
  readonly start: number
  readonly end: number
}

const packages = join(import.meta.dir, "../../../../packages")
const sources = new Map<string, string>()
let listed: ReadonlyArray<string> | undefined
const parsed = new Map<string, ReadonlyArray<Declaration>>()

export const sourceOf = (file: string): string => {
  const source = sources.get(file) ?? readFileSync(join(packages, file), "utf8")
  sources.set(file, source)
  return source
}

/** Lists the files that mutants may change: all source files except the simulator's own and generated files. */
const files = (): ReadonlyArray<string> => {
  listed ??= [...new Bun.Glob("*/src/**/*.ts").scanSync(packages)]
    .filter((file) => !file.startsWith("sim/") && !file.includes("/generated/"))
    .sort()
  return listed
}

export const allDeclarations = (): ReadonlyArray<Declaration> => files().flatMap(declarationsIn)

/** All declarations with this name, usually one. To be fast, it parses only files that contain a matching keyword and name. */
export const declarationsNamed = (name: string): ReadonlyArray<Declaration> => {
  const declares = new RegExp(`\\b(function\\*?|const|class) ${name.split(".")[0]}\\b`)
  return files()
    .filter((file) => declares.test(sourceOf(file)))
    .flatMap(declarationsIn)
    .filter((one) => one.name === name)
}

const declarationsIn = (file: string): ReadonlyArray<Declaration> => {
  const known = parsed.get(file)
  if (known !== undefined) return known
  const bytes = Buffer.from(sourceOf(file))
  // The parser's positions are in bytes and start at 1.
  const indexOf = (position: number): number => bytes.toString("utf8", 0, position - 1).length
  const found = parseSync(bytes.toString(), { syntax: "typescript" })
    .body.flatMap((item) => named(item.type === "ExportDeclaration" ? item.declaration : item))
    .map(({ name, span }) => ({ name, file, start: indexOf(span.start), end: indexOf(span.end) }))
  parsed.set(file, found)
  return found
}

interface Named {
  readonly name: string
  readonly span: Span
}

const named = (item: ModuleItem): ReadonlyArray<Named> => {
  switch (item.type) {
    case "FunctionDeclaration":
      return [{ name: item.identifier.value, span: item.span }]
    case "VariableDeclaration":
      return item.declarations.flatMap(({ id, span }) => (id.type === "Identifier" ? [{ name: id.value, span }] : []))
    case "ClassDeclaration":
      return item.body.flatMap((member) => {
        const name = memberName(member)
        return name === undefined ? [] : [{ name: `${item.identifier.value}.${name}`, span: member.span }]
      })
    default:
      return []
  }
}

const memberName = (member: ClassMember): string | undefined => {
  if (!("key" in member)) return undefined
  const { key } = member
  // The parser gives a private name a `value`, although its types declare an `id`.
  if (key.type === "PrivateName") return `#${"value" in key ? key.value : key.id.value}`
  return key.type === "Identifier" || key.type === "StringLiteral" ? key.value : undefined
}
