/**
 * Writes `let` for `const`, as esbuild does when it bundles, but not when it only transforms a module. The compiler has
 * checked that no constant is assigned. Blanks keep all columns in place, so the source map stays valid.
 */
import { parse, type Token, tokTypes } from "acorn"

const startsOfBinding = new Set([tokTypes.name, tokTypes.braceL, tokTypes.bracketL])

export const withConstAsLet = (code: string): string => {
  // Only the parser can always tell a regular expression from a division.
  const tokens: Array<Token> = []
  parse(code, { ecmaVersion: "latest", sourceType: "module", onToken: tokens })
  const parts: Array<string> = []
  let copied = 0
  for (const [i, { end, start, type }] of tokens.entries()) {
    const [before, after] = [tokens[i - 1]?.type, tokens[i + 1]?.type]
    const isProperty = before === tokTypes.dot || before === tokTypes.questionDot
    if (type !== tokTypes._const || isProperty || after === undefined || !startsOfBinding.has(after)) continue
    parts.push(code.slice(copied, start), "let  ")
    copied = end
  }
  return parts.join("") + code.slice(copied)
}
