/**
 * Normalizes the literals that a statement compares. Statements that differ only in those literals then have the same
 * text, and are parsed only once for the warnings.
 */

const string = "(?:'[^']*')+"
const single = String.raw`([=<>]|\b(?:like|between|and|limit|offset)\s)\s*(${string}|\d+(?:\.\d+)?(?![\w.]))`
const list = String.raw`\bin\s*\((\d[\d\s,]*|(?:'[^']*'[\s,]*)+)\)`
/** Comments, other strings and quoted names are matched whole, so that nothing within them is replaced. */
const kept = String.raw`--[^\n]*|/\*.*?(?:\*/|$)|'[^']*'|"[^"]*"|\x60[^\x60]*\x60|\[[^\]]*\]`
const pattern = new RegExp(`${single}|${list}|${kept}`, "gis")

/**
 * Returns a placeholder for literals. It preserves whether a number has five or more digits, which is all that the
 * warning about dates needs.
 */
const exampleOf = (literals: string): string => {
  if (literals.startsWith("'")) return "''"
  return /(?:^|[\s,])0*[1-9]\d{4}/.test(literals) ? "10000" : "0"
}

export const withSameLiterals = (sql: string): string =>
  sql.replace(pattern, (text, operator: string | undefined, literal: string, literals: string | undefined) => {
    if (operator !== undefined) return operator + exampleOf(literal)
    return literals === undefined ? text : `in (${exampleOf(literals)})`
  })
