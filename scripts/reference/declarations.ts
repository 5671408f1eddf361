/** What the packages export, and where a name is declared. Read from the source, so that types count too. */
import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import type {
  ClassDeclaration,
  ClassMember,
  FunctionDeclaration,
  ModuleItem,
  TsInterfaceDeclaration,
  TsType,
  TsTypeAliasDeclaration,
  TsTypeElement,
  VariableDeclarator
} from "@swc/core"
import { Source } from "./Source.ts"

export interface Entry {
  /** As a program imports it: `reefkv/keyv`. */
  readonly specifier: string
  readonly source: Source
}

export interface Declaration {
  readonly name: string
  readonly source: Source
  readonly doc: string
  readonly node:
    | TsInterfaceDeclaration
    | TsTypeAliasDeclaration
    | ClassDeclaration
    | FunctionDeclaration
    | VariableDeclarator
}

interface Manifest {
  readonly name: string
  readonly exports: Readonly<Record<string, string | { readonly default: string }>>
}

/** The entries of `reefkv`, which is the only package that users can install. */
export const entriesOf = (root: string): ReadonlyArray<Entry> => {
  const folder = join(root, "packages/reefkv")
  const { exports, name }: Manifest = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"))
  return Object.entries(exports).map(([subpath, target]) => ({
    specifier: name + subpath.slice(1),
    source: Source.of(join(folder, typeof target === "string" ? target : target.default))
  }))
}

/** Undefined for a module of another project. */
const imported = (from: Source, specifier: string): Source | undefined =>
  /^(\.|@reefkv\/)/.test(specifier) ? Source.of(Bun.resolveSync(specifier, dirname(from.path))) : undefined

const declaredBy = (source: Source, item: ModuleItem): ReadonlyArray<Declaration> => {
  const node = item.type === "ExportDeclaration" ? item.declaration : item
  const declaration = (name: string, node: Declaration["node"]) => ({ name, source, node, doc: source.docOf(item) })
  switch (node.type) {
    case "TsInterfaceDeclaration":
    case "TsTypeAliasDeclaration":
      return [declaration(node.id.value, node)]
    case "ClassDeclaration":
    case "FunctionDeclaration":
      return [declaration(node.identifier.value, node)]
    case "VariableDeclaration":
      return node.declarations.flatMap((one) => (one.id.type === "Identifier" ? [declaration(one.id.value, one)] : []))
    default:
      return []
  }
}

/** The members of a namespace (`export * as`) follow it as `Namespace.member`, except for generated codecs. */
export const exportsOf = (source: Source): ReadonlyArray<string> => {
  const allOf = (specifier: string): ReadonlyArray<string> => {
    const target = imported(source, specifier)
    return target === undefined ? [] : exportsOf(target)
  }
  return source.module.body.flatMap((item) => {
    switch (item.type) {
      case "ExportDeclaration":
        return declaredBy(source, item).map(({ name }) => name)
      case "ExportDefaultDeclaration":
      case "ExportDefaultExpression":
        return ["default"]
      case "ExportAllDeclaration":
        return allOf(item.source.value)
      case "ExportNamedDeclaration":
        return item.specifiers.map((one) => {
          if (one.type === "ExportSpecifier") return (one.exported ?? one.orig).value
          throw new Error(`${source.path}: the reference cannot describe a namespace; export its members instead`)
        })
      default:
        return []
    }
  })
}

/** What a name means in a file or among its exports: a type, a value, or both. Empty for names of other projects. */
export const resolve = (source: Source, name: string): ReadonlyArray<Declaration> => {
  const { body } = source.module
  const own = body.flatMap((item) => declaredBy(source, item)).filter((one) => one.name === name)
  // Callers cannot use the signature of an overloaded function's implementation, which comes last.
  const functions = own.filter(({ node }) => node.type === "FunctionDeclaration")
  if (functions.length > 1) return own.filter((one) => one !== functions.at(-1))
  if (own.length > 0) return own
  const follow = (specifier: string | undefined, there: string): ReadonlyArray<Declaration> => {
    const target = specifier === undefined ? source : imported(source, specifier)
    return target === undefined || (target === source && there === name) ? [] : resolve(target, there)
  }
  for (const item of body) {
    if (item.type === "ExportDefaultExpression" && name === "default" && item.expression.type === "Identifier") {
      return resolve(source, item.expression.value)
    }
    if (item.type !== "ImportDeclaration" && item.type !== "ExportNamedDeclaration") continue
    for (const one of item.specifiers) {
      if (one.type === "ImportSpecifier" && one.local.value === name) {
        return follow(item.source?.value, one.imported?.value ?? name)
      }
      if (one.type !== "ExportSpecifier" || (one.exported ?? one.orig).value !== name) continue
      const found = follow(item.source?.value, one.orig.value)
      if (found.length > 0) return found
    }
  }
  return body.flatMap((item) => (item.type === "ExportAllDeclaration" ? follow(item.source.value, name) : []))
}

export type Member = TsTypeElement | ClassMember

/** The members of an interface or a class, without inherited, private, static and internal ones. */
export const ownMembersOf = ({ node, source }: Declaration): ReadonlyArray<Member> => {
  if (node.type === "TsInterfaceDeclaration")
    return node.body.body.filter((one) => !source.docOf(one).includes("@internal"))
  if (node.type !== "ClassDeclaration") return []
  return node.body.filter(
    (one) =>
      (one.type === "ClassProperty" || one.type === "ClassMethod") && !one.isStatic && one.accessibility !== "private"
  )
}

export const parentsOf = ({ node, source }: Declaration): ReadonlyArray<Declaration> =>
  node.type === "TsInterfaceDeclaration"
    ? node.extends.flatMap(({ expression }) =>
        expression.type === "Identifier" ? resolve(source, expression.value) : []
      )
    : []

/** The strings of a union, and the fields of its objects. `type: "put"` gives `#type` and `#type=put`. */
const variantsIn = (type: TsType | undefined): ReadonlyArray<string> => {
  switch (type?.type) {
    case "TsUnionType":
    case "TsIntersectionType":
      return type.types.flatMap(variantsIn)
    case "TsParenthesizedType":
      return variantsIn(type.typeAnnotation)
    case "TsLiteralType":
      return type.literal.type === "StringLiteral" ? [`=${type.literal.value}`] : []
    case "TsTypeLiteral":
      return type.members.flatMap((one) => {
        if (one.type !== "TsPropertySignature" || one.key.type !== "Identifier") return []
        const field = `#${one.key.value}`
        return [field, ...variantsIn(one.typeAnnotation?.typeAnnotation).map((inner) => field + inner)]
      })
    default:
      return []
  }
}

/** What programs compare with or read in a type alias, such as the reasons of errors and the types of events. Each is a suffix of its name. */
export const variantsOf = ({ node }: Declaration): ReadonlyArray<string> =>
  node.type === "TsTypeAliasDeclaration" ? variantsIn(node.typeAnnotation) : []
