/**
 * Splits a line that was typed at the prompt into words. Quotes keep spaces together, as in a shell. A backslash is an
 * ordinary character, so that keys can be copied from logs: `get a\000\377`.
 */

const splitWords = (line: string): ReadonlyArray<string> | undefined => {
  const words: Array<string> = []
  let word: string | undefined
  let quote: string | undefined
  for (const character of line) {
    if (quote !== undefined) {
      if (character === quote) quote = undefined
      else word += character
    } else if (character === '"' || character === "'") {
      quote = character
      word ??= ""
    } else if (/\s/.test(character)) {
      if (word !== undefined) words.push(word)
      word = undefined
    } else word = (word ?? "") + character
  }
  if (word !== undefined) words.push(word)
  return quote === undefined ? words : undefined
}

/** All flags of `sql` have a value, except `--json`. */
const flags = String.raw`(?:(?:--json|--(?!json\s)[a-z]+(?:=|\s+)(?:[^\s"']|"[^"]*"|'[^']*')+)\s+)*`
const unquotedSql = new RegExp(String.raw`^(\s*${flags}sql\s+${flags})([^\s"'-].*)$`, "s")

/**
 * Returns the words of a line, or undefined if a quote is not closed. An unquoted query after `sql` takes the rest of
 * the line as one word, and the quotes inside it are kept.
 */
export const splitLine = (line: string): ReadonlyArray<string> | undefined => {
  const [, start = line, query] = unquotedSql.exec(line) ?? []
  return splitWords(start)?.concat(query ?? [])
}
