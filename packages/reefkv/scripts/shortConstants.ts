/**
 * Gives short names to the top-level constants of a module that are neither functions nor classes, and so never appear
 * in a stack trace:
 *
 *    var defaultOptions = {};  ─▶  var _a             = {};  and  define: { defaultOptions: "_a" }
 *
 * Only the declaration is renamed here. The uses then look like global names, and esbuild replaces them. Blanks keep all
 * positions in place, so the source map stays valid.
 */
import type { Program } from "acorn"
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

/** `code` has the positions of `program`, but a declaration may have been replaced by blanks. */
export const shortConstants = (code: string, program: Program): ShortConstants => {
  const { exports, statements } = topLevelOf(code, program)
  const kept = new Set([...exports.values(), ...statements.flatMap(({ assigns }) => [...assigns])])
  const declarations = Map.groupBy(
    statements.flatMap(({ declares }) => declares),
    (name) => name
  )
  const words = new Set(code.match(/[\w$]+/g))
  const constants: Record<string, string> = {}
  const parts: Array<string> = []
  let copied = 0
  let next = 0
  for (const { id, init } of program.body.flatMap((one) =>
    one.type === "VariableDeclaration" ? one.declarations : []
  )) {
    if (id.type !== "Identifier" || !plainValue.test(init?.type ?? "")) continue
    const { end, name, start } = id
    if (kept.has(name) || helperName.test(name) || declarations.get(name)?.length !== 1) continue
    while (words.has(`_${lettersOf(next)}`)) next++
    const short = `_${lettersOf(next)}`
    if (short.length >= name.length || code.slice(start, end) !== name) continue
    next++
    constants[name] = short
    parts.push(code.slice(copied, start), short.padEnd(name.length))
    copied = end
  }
  return { code: parts.join("") + code.slice(copied), constants }
}
