/** Splits a statement into tokens. It accepts any text, and leaves syntax errors to SQLite. */
import { folded } from "../names.ts"

export interface Token {
  /** A `mark` is the `?` of a parameter, and a `group` is a pair of parentheses. */
  readonly kind: "name" | "keyword" | "string" | "number" | "mark" | "symbol" | "group"
  /** The token's text, in lower case and without quotes. */
  readonly text: string
  readonly offset: number
  /** The index of a mark's parameter. */
  readonly parameter?: number
  /**
   * Set if this mark stands for a long list `(?, ?, …)`: the number of its parameters. Such a list becomes one token,
   * because query builders write thousands of marks.
   */
  readonly count?: number
  /** The tokens of a group. */
  readonly inner?: Tokens
}

export type Tokens = ReadonlyArray<Token>

const pattern =
  /\(\?,[?, ]{32,}\)|--[^\n]*|\/\*.*?(?:\*\/|$)|(?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]|\d[\w.]*|[\w$\x80-\uffff]+|->>?|[<>=!]=|<[<>]|>>|\|\||\S/gs

/** The keywords that can stand next to a comparison. `end` is left out, because it often names a column. */
const keywords: ReadonlySet<string> = new Set(
  `all and as asc between by case collate cross desc distinct else except from full group having in inner intersect is join
  left limit natural not on or order right select then union values when where window`.split(/\s+/)
)

const tokenOf = (source: string, offset: number): Token => {
  const [text, first] = [folded(source), source.charAt(0)]
  if (first === "[") return { kind: "name", text: text.slice(1, -1), offset }
  if ("'\"`".includes(first))
    return { kind: first === "'" ? "string" : "name", text: text.slice(1, -1).replaceAll(first + first, first), offset }
  if (/\d/.test(first)) return { kind: "number", text, offset }
  return { kind: keywords.has(text) ? "keyword" : /[\w\x80-\uffff]/.test(first) ? "name" : "symbol", text, offset }
}

/** True for one of these keywords or symbols, but not for a string or a quoted name with the same text. */
export const isSyntax = (token: Token | undefined, ...texts: ReadonlyArray<string>): boolean =>
  (token?.kind === "keyword" || token?.kind === "symbol") && texts.includes(token.text)

export const endsValue = (token: Token | undefined): boolean =>
  token !== undefined && token.kind !== "keyword" && token.kind !== "symbol"

/** Returns the tokens of the top level, and those of each pair of parentheses. */
export const levelsOf = (sql: string): ReadonlyArray<Tokens> => {
  let level: Array<Token> = []
  const levels = [level]
  const outer: Array<Array<Token>> = []
  let marks = 0
  for (const { 0: text, index: offset } of sql.matchAll(pattern)) {
    if (text.startsWith("--") || text.startsWith("/*")) continue
    if (text === "(") {
      const inner: Array<Token> = []
      level.push({ kind: "group", text, offset, inner })
      outer.push(level)
      levels.push(inner)
      level = inner
    } else if (text.startsWith("(")) {
      let count = 0
      for (let at = 0; at < text.length; at++) if (text[at] === "?") count++
      const mark: Token = { kind: "mark", text: "?", offset: offset + 1, parameter: marks, count }
      level.push({ kind: "group", text: "(", offset, inner: [mark] })
      marks += count
    } else if (text === ")") level = outer.pop() ?? level
    else level.push(text === "?" ? { kind: "mark", text, offset, parameter: marks++ } : tokenOf(text, offset))
  }
  return levels
}

export const splitAtCommas = (tokens: Tokens): ReadonlyArray<Tokens> => {
  const parts: Array<Array<Token>> = [[]]
  for (const token of tokens) {
    if (isSyntax(token, ",")) parts.push([])
    else parts.at(-1)!.push(token)
  }
  return parts
}
