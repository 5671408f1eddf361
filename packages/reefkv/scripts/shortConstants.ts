/**
 * Gives short names to the top-level constants of a module that are neither functions nor classes, and so never appear
 * in a stack trace. The functions of libraries and generated codecs get them too, as they have no source map either:
 *
 *    var defaultOptions = {};  ─▶  var _a             = {};  and  define: { defaultOptions: "_a" }
 *
 * Only the declaration and the local side of an export are renamed here. The uses then look like global names, and esbuild
 * replaces them. Blanks keep all positions in place, so the source map stays valid.
 */
import type { AnyNode, Pattern, Program } from "acorn"
import { type Edit, editCode } from "./compileHints.ts"
import { lettersOf } from "./shortImports.ts"
import { topLevelOf } from "./topLevel.ts"

export interface ShortConstants {
  readonly code: string
  /** The new name for each old one. */
  readonly constants: Record<string, string>
}

/** The kinds of initializers that do not give the constant's name to a function. */
const plainValue = /^(Literal|TemplateLiteral|Identifier|(Array|Binary|Call|Member|New|Object|Unary)Expression)$/
/** A program's bundler may recognize these helpers by their names. */
const helperName = /^__|^require/

/** The `table` of a statement `table[key] = () => {}`. A stack trace names such a function after its table. */
const holderOfFunction = (statement: AnyNode): ReadonlyArray<string> => {
  if (statement.type !== "ExpressionStatement" || statement.expression.type !== "AssignmentExpression") return []
  const { left, right } = statement.expression
  const isMember = left.type === "MemberExpression" && right.type.endsWith("FunctionExpression")
  return isMember && left.object.type === "Identifier" ? [left.object.name] : []
}

/** The top-level names that may be shortened, by the kind of their declarations. */
const candidatesIn = (program: Program, isOfLibrary: (position: number) => boolean): ReadonlyArray<Pattern> =>
  program.body.flatMap((one): ReadonlyArray<Pattern> => {
    if (one.type === "FunctionDeclaration") return isOfLibrary(one.start) ? [one.id] : []
    if (one.type !== "VariableDeclaration") return []
    return one.declarations.flatMap(({ id, init }) => {
      const type = init?.type ?? ""
      return plainValue.test(type) || (type.endsWith("FunctionExpression") && isOfLibrary(id.start)) ? id : []
    })
  })

/** `code` has the positions of `program`, but a declaration may have been replaced by blanks. */
export const shortConstants = (
  code: string,
  program: Program,
  isOfLibrary: (position: number) => boolean
): ShortConstants => {
  const { statements } = topLevelOf(code, program)
  const specifiers = program.body.flatMap((one) => (one.type === "ExportNamedDeclaration" ? one.specifiers : []))
  const exports = Map.groupBy(specifiers, ({ local }) => code.slice(local.start, local.end))
  const kept = new Set([
    ...statements.flatMap(({ assigns }) => [...assigns]),
    ...program.body.flatMap(holderOfFunction)
  ])
  const declarations = Map.groupBy(
    statements.flatMap(({ declares }) => declares),
    (name) => name
  )
  const words = new Set(code.match(/[\w$]+/g))
  const constants: Record<string, string> = {}
  const edits: Array<Edit> = []
  let next = 0
  for (const id of candidatesIn(program, isOfLibrary)) {
    if (id.type !== "Identifier") continue
    const { end, name, start } = id
    if (kept.has(name) || helperName.test(name) || declarations.get(name)?.length !== 1) continue
    const exportsOfName = exports.get(name) ?? []
    // Without `as`, the local name is also the name that other modules import.
    if (exportsOfName.some(({ exported, local }) => exported.start === local.start)) continue
    while (words.has(`_${lettersOf(next)}`)) next++
    const short = `_${lettersOf(next)}`
    if (short.length >= name.length || code.slice(start, end) !== name) continue
    next++
    constants[name] = short
    for (const place of [id, ...exportsOfName.map(({ local }) => local)])
      edits.push({ at: place.start, removed: name.length, text: short.padEnd(name.length) })
  }
  return { code: editCode(code, edits), constants }
}
