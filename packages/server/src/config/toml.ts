/** Parses TOML, and adds hints for common mistakes to the error messages. */
import { parse, TomlError } from "smol-toml"

/** Each pattern is tested against the line with the error, and the first match gives the hint. */
const hints: ReadonlyArray<readonly [line: RegExp, hint: string]> = [
  [/[“”„‘’]/, 'write plain quotes (")'],
  [/[\p{Cf}\u00a0\u2000-\u200a\u202f]/u, "the line has an invisible character, such as a no-break space"],
  [/=.*"[^"]*\\/, "write text with backslashes in single quotes: 'C:\\data'"],
  [/^\s*(;|\/\/)/, "a comment begins with #"],
  [/^\s*[\w.-]+\s*:/, "write key = value"],
  [/=\s*(true|false)\b/i, "write true or false in lower case"],
  [/=\s*(?![\d_.+-]*\s*(#|$))[^\s"'[{]/, 'write text, sizes and durations in quotes: "96MiB"']
]

/** Parses a file. Integers beyond 2^53 become bigints. Throws an Error with the path, line and column. */
export const parseTomlFile = ({
  path,
  text
}: {
  readonly path: string
  readonly text: string
}): Record<string, unknown> => {
  try {
    return parse(text, { integersAsBigInt: "asNeeded" })
  } catch (error) {
    const reason = error instanceof Error ? error.message.split("\n")[0]! : String(error)
    if (!(error instanceof TomlError)) throw new Error(`${path}: not valid TOML: ${reason}`)
    const line = text.split("\n")[error.line - 1] ?? ""
    const hint = reason.includes("redefine") ? undefined : hints.find(([pattern]) => pattern.test(line))?.[1]
    const place = `line ${error.line}, column ${error.column}`
    throw new Error(`${path}: not valid TOML at ${place}: ${reason}${hint === undefined ? "" : `; ${hint}`}`)
  }
}
