/**
 * Takes the numeric constants out of a module, so that esbuild can write their values in place of their long names:
 *
 *    var retriesMax = 8;  ─▶  define: { retriesMax: "8" }
 *
 * Bun writes `var` for constants and variables alike, so a name counts as constant only if no statement assigns it.
 * Blanks keep all positions in place, so the source map stays valid.
 */
import { programOf, topLevelOf } from "./topLevel.ts"

export interface InlinedNumbers {
  readonly code: string
  readonly numbers: Record<string, string>
}

const numberDeclaration = /^var ([\w$]+) = (\d+(?:\.\d+)?(?:e\d+)?);$/

export const inlineNumbers = (code: string, program = programOf(code)): InlinedNumbers => {
  const { exports, statements } = topLevelOf(code, program)
  const kept = new Set([...exports.values(), ...statements.flatMap(({ assigns }) => [...assigns])])
  const declarations = Map.groupBy(
    statements.flatMap(({ declares }) => declares),
    (name) => name
  )
  const numbers: Record<string, string> = {}
  const parts: Array<string> = []
  let copied = 0
  for (const { end, start } of statements) {
    const [, name, value] = numberDeclaration.exec(code.slice(start, end)) ?? []
    if (name === undefined || value === undefined || kept.has(name) || declarations.get(name)?.length !== 1) continue
    numbers[name] = value
    parts.push(code.slice(copied, start), " ".repeat(end - start))
    copied = end
  }
  return { code: parts.join("") + code.slice(copied), numbers }
}
