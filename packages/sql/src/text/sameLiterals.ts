/**
 * Normalizes the literals that a statement compares. Statements that differ only in those literals then have the same
 * text, and are parsed only once.
 */

const string = "(?:'[^']*')+"
const single = String.raw`([=<>]|\b(?:like|between|and|limit|offset)\s)\s*(${string}|\d+(?:\.\d+)?(?![\w.]))`
const list = String.raw`\bin\s*\((\d[\d\s,]*|(?:'[^']*'[\s,]*)+)\)`
/** Comments, other strings and quoted names are matched whole, so that nothing within them is replaced. */
const kept = String.raw`--[^\n]*|/\*.*?(?:\*/|$)|'[^']*'|"[^"]*"|\x60[^\x60]*\x60|\[[^\]]*\]`
const pattern = new RegExp(`${single}|${list}|${kept}`, "gis")

/** Returns a placeholder for literals, which keeps only whether they are strings. */
const exampleOf = (literals: string): string => (literals.startsWith("'") ? "''" : "0")

export const withSameLiterals = (sql: string): string =>
  sql.replace(pattern, (text, operator: string | undefined, literal: string, literals: string | undefined) => {
    if (operator !== undefined) return operator + exampleOf(literal)
    return literals === undefined ? text : `in (${exampleOf(literals)})`
  })
