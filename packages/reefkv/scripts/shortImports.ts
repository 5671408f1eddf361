/**
 * Gives short local names to what a module imports from other chunks:
 *
 *    import { compareBytes as compareBytes } from "./a.js"  ─▶  import { compareBytes as $a } from "./a.js"
 *    import { aB as compareBytes } from "./a.js"            ─▶  import { aB as aB } from "./a.js"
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
/** The longest name that splitChunks.ts gives to an export. */
const linkNameLengthMax = 3
const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

export const lettersOf = (number: number): string =>
  (number < letters.length ? "" : lettersOf(Math.floor(number / letters.length) - 1)) + letters[number % letters.length]

/** `links`: the imports and exports of a module, each on one line. `code`: its other statements. */
export const shortImports = (links: string, code: string): ShortImports => {
  const words = Map.groupBy(`${links}\n${code}`.match(/[\w$]+/g) ?? [], (word) => word)
  const countOf = (name: string): number => words.get(name)?.length ?? 0
  const exported = new Set(/^export .*/m.exec(links)?.[0].match(/[\w$]+/g))
  const imports = (links.match(importOfChunk) ?? [])
    .flatMap((line) => [...line.matchAll(/([\w$]+) as ([\w$]+)/g)])
    .map(([, name = "", local = ""]) => ({ name, local }))
    .filter(({ local }) => !exported.has(local))
  const renamed = new Map<string, string>()
  let next = 0
  for (const { local, name } of imports.sort((a, b) => countOf(b.local) - countOf(a.local))) {
    // If the name occurs anywhere else in the module, a declaration could hide it.
    if (name.length <= linkNameLengthMax && countOf(name) === 1) {
      renamed.set(local, name)
      continue
    }
    while (words.has(`$${lettersOf(next)}`)) next++
    const short = `$${lettersOf(next)}`
    // An import under its own name has that name twice, and would not need its `as`.
    const savedBytes = (countOf(local) - 2) * (local.length - short.length)
    if (name === local && savedBytes <= ` as ${short}`.length) continue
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
