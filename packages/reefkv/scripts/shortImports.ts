/**
 * Gives short local names to what a module imports from other chunks:
 *
 *    import { compareBytes as compareBytes } from "./a.js"  ─▶  import { compareBytes as $a } from "./a.js"
 *
 * A stack trace shows the name of a function's declaration, so it stays the same.
 */
export interface ShortImports {
  readonly links: string
  /** The new name for each old one, which the rest of the module must get too. */
  readonly renamed: Record<string, string>
}

/** As splitChunks.ts writes it. */
const importOfChunk = /^import \{.*\} from "\.\/[^"]+";$/gm
const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

export const lettersOf = (number: number): string =>
  (number < letters.length ? "" : lettersOf(Math.floor(number / letters.length) - 1)) + letters[number % letters.length]

/** `links`: the imports and exports of a module, each on one line. `code`: its other statements. */
export const shortImports = (links: string, code: string): ShortImports => {
  const words = Map.groupBy(`${links}\n${code}`.match(/[\w$]+/g) ?? [], (word) => word)
  const countOf = (name: string): number => words.get(name)?.length ?? 0
  const exported = new Set(/^export .*/m.exec(links)?.[0].match(/[\w$]+/g))
  const locals = (links.match(importOfChunk) ?? []).flatMap((line) => line.match(/(?<= as )[\w$]+/g) ?? [])
  const renamed = new Map<string, string>()
  let next = 0
  for (const local of locals.filter((name) => !exported.has(name)).sort((a, b) => countOf(b) - countOf(a))) {
    while (words.has(`$${lettersOf(next)}`)) next++
    const short = `$${lettersOf(next)}`
    // The import itself has the name twice.
    const savedBytes = (countOf(local) - 2) * (local.length - short.length)
    if (savedBytes <= ` as ${short}`.length) continue
    renamed.set(local, short)
    next++
  }
  return {
    links: links.replace(importOfChunk, (line) =>
      line.replace(/(?<= as )[\w$]+/g, (name) => renamed.get(name) ?? name)
    ),
    renamed: Object.fromEntries(renamed)
  }
}
