/**
 * Plants bugs to test the checkers. The source is changed in memory while it is loaded, not on disk.
 */
import { plugin } from "bun"
import { sourceOf } from "./declarations.ts"
import type { Mutant } from "./Mutant.ts"
import { mutants } from "./mutants.ts"
import { editOf } from "./sourceEdits.ts"

type Planted = Omit<Mutant, "what" | "workload"> & Partial<Mutant>

/** The changed text of all files that a mutant changes, by path under `packages/`. */
export const changedBy = ({ name, also = [], ...patch }: Planted): ReadonlyMap<string, string> => {
  const changed = new Map<string, string>()
  try {
    // Apply the edits from the end of a file to its start, so that the remaining positions stay valid.
    for (const { file, start, end, to } of [patch, ...also].map(editOf).sort((a, b) => b.start - a.start)) {
      const source = changed.get(file) ?? sourceOf(file)
      changed.set(file, source.slice(0, start) + to + source.slice(end))
    }
  } catch (error) {
    throw new Error(`mutant ${name}: ${error instanceof Error ? error.message : error}`)
  }
  return changed
}

/**
 * Plants the mutant with this name, and returns false if there is none. Must be called before the first import of the
 * files that the mutant changes.
 */
export const plantMutant = (name: string): boolean => {
  const mutant = mutants.find((one) => one.name === name)
  if (mutant !== undefined) plant(mutant)
  return mutant !== undefined
}

/**
 * Plants the given bug, which need not be in the list of mutants. Tests outside the simulator use this too. Must be
 * called before the changed files are imported.
 */
export const plant = (mutant: Planted): void => {
  plugin({
    name: `mutant ${mutant.name}`,
    setup: (build) => {
      for (const [file, contents] of changedBy(mutant)) {
        const filter = new RegExp(`/packages/${RegExp.escape(file)}$`)
        build.onLoad({ filter }, () => ({ contents, loader: "ts" }))
      }
    }
  })
}
