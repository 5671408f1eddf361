/** Finds the text of a patch in the source. */
import { allDeclarations, type Declaration, declarationsNamed, sourceOf } from "./declarations.ts"
import type { Patch } from "./Mutant.ts"

/** A part of a file, and its replacement. */
export interface SourceEdit {
  /** The file's path, relative to `packages/`. */
  readonly file: string
  readonly start: number
  readonly end: number
  readonly to: string
}

/**
 * Locates a patch in the source. Throws unless the patch's text occurs exactly once in its declaration. If the text is
 * missing, the error names other declarations that contain it.
 */
export const editOf = ({ in: name, from, to = "" }: Patch): SourceEdit => {
  const declarations = declarationsNamed(name)
  const edits = declarations.flatMap((declaration) => occurrences(from, declaration))
  if (edits[0] !== undefined && edits.length === 1) return { ...edits[0], to }
  const problem =
    declarations.length === 0
      ? `no top-level function, const or class member is named ${name}`
      : `its text occurs ${edits.length} times instead of once in ${declarations.map(describe).join(", ")}`
  throw new Error(`${problem}${edits.length === 0 ? `; ${whereElse(from)}` : ""}\n  text: ${from}`)
}

const whereElse = (text: string): string => {
  const found = allDeclarations().filter((one) => occurrences(text, one).length > 0)
  return found.length === 0 ? "no other declaration has it" : `found in ${found.map(describe).join(", ")}`
}

const describe = ({ name, file }: Declaration): string => `${name} (${file})`

const occurrences = (text: string, { file, start, end }: Declaration): ReadonlyArray<Omit<SourceEdit, "to">> =>
  [...sourceOf(file).slice(start, end).matchAll(looseMatch(text))].map((match) => ({
    file,
    start: start + match.index,
    end: start + match.index + match[0].length
  }))

/** White space and comments, which may stand between two characters of the text. */
const gap = "(?:\\s|//.*\\n|/\\*[^]*?\\*/)*"
const looseMatch = (text: string): RegExp =>
  new RegExp([...text.replace(/\s/g, "")].map((char) => RegExp.escape(char)).join(gap), "g")
