/** Chooses the lines that get a bug. */
import { type Checkout, git, hasProbes } from "../changed/Checkout.ts"
import { type Mutant, mutantsOf } from "./mutants.ts"

/** Line numbers by file. */
export type Lines = ReadonlyMap<string, ReadonlyArray<number>>

const range = (first: number, count: number): ReadonlyArray<number> =>
  Array.from({ length: count }, (_, i) => first + i)

/** The simulator, the apps and the support for tests are not the product. */
export const isProduct = (file: string): boolean =>
  hasProbes(file) && !/^(apps|tests|packages\/sim)\/|\/testing\//.test(file)

export const allLines = (checkout: Checkout, files: ReadonlyArray<string>): Lines =>
  new Map(files.map((file) => [file, range(1, checkout.textOf(file).split("\n").length)]))

/**
 * The lines that were added or changed since the merge base of the commit and HEAD, including those that are not
 * committed or not tracked.
 */
export const linesSince = (checkout: Checkout, commit: string): Lines => {
  const untracked = git(checkout.root, "ls-files", "-z", "--others", "--exclude-standard").split("\0")
  const lines = new Map(allLines(checkout, untracked.filter(isProduct)))
  const flags = ["--merge-base", "-U0", "-M", "--no-color", "--no-ext-diff", "--no-prefix", "--end-of-options"]
  for (const part of git(checkout.root, "diff", ...flags, commit, "--", "*.ts").split(/^diff --git /m)) {
    const file = /^\+\+\+ ([^\t\n]*)/m.exec(part)?.[1] ?? ""
    const hunks = [...part.matchAll(/^@@ \S+ \+(\d+)(?:,(\d+))?/gm)]
    const added = hunks.flatMap(([, first, count = "1"]) => range(Number(first), Number(count)))
    if (isProduct(file)) lines.set(file, added)
  }
  return lines
}

/** At most one bug per line. The same seed draws the same bugs, and a larger count only adds further ones. */
export const draw = (textOf: (file: string) => string, lines: Lines, count: number, seed: number): Array<Mutant> => {
  const rankOf = (...parts: ReadonlyArray<string | number>): number => Number(Bun.hash([seed, ...parts].join()) >> 12n)
  const ranked = [...lines].flatMap(([file, some]) => some.map((line) => ({ file, line, rank: rankOf(file, line) })))
  const parsed = new Map<string, ReadonlyArray<Mutant>>()
  const drawn: Array<Mutant> = []
  for (const { file, line } of ranked.sort((a, b) => a.rank - b.rank)) {
    if (drawn.length === count) break
    const here = parsed
      .getOrInsertComputed(file, () => mutantsOf(file, textOf(file)))
      .filter((one) => one.line === line)
    const mutant = here[rankOf(file, line, "kind") % here.length]
    if (mutant !== undefined) drawn.push(mutant)
  }
  return drawn
}
