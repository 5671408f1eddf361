/**
 * Decides whether a run includes a released file. CI runs the tests that their release had in the tier `quick`. The hunt
 * runs all others, with `--system`. An unchanged copy among today's tests replaces a file only if it runs as often.
 */
import type { Tier } from "../tiers.ts"

/** What happens to a file. The summary of a run counts the files with these words. */
export const outcomes = {
  run: "run here",
  copyInCi: "unchanged in today's CI",
  copyInHunt: "unchanged in today's hunt",
  forSystem: "left to --system",
  forQuick: "left to the run without --system",
  onlyIfNamed: "run only if named",
  notNamed: "not named"
} as const

export type Outcome = keyof typeof outcomes

export interface ReleasedFile {
  readonly release: string
  /** As in differences.txt. */
  readonly name: string
  /** The tier that its release gave it. */
  readonly tier: Tier
  /** True if its release left some of its tests to the hunt. */
  readonly hasVariants: boolean
  /** True if differences.txt lists one of its tests. */
  readonly isListed: boolean
  readonly tierOfCopy: Tier | undefined
  /** Undefined if the command names no files. */
  readonly isNamed: boolean | undefined
}

/** The hunt files of these releases are long runs, for which differences.txt has no entries. */
const withoutHuntFiles: ReadonlyArray<string> = ["0.4", "0.5", "0.6"]

/** More seeds and forms of short tests. Each is too long for one job, and today's hunt continues it in parts. */
const longSearch = /\/(long|allForms)(\.hunt)?\.test\.ts$/

export const outcomeOf = (file: ReleasedFile, isSystem: boolean): Outcome => {
  const { hasVariants, isListed, isNamed, name, release, tier, tierOfCopy } = file
  if (isNamed === false) return "notNamed"
  if (tier === "hunt" && !isNamed && (withoutHuntFiles.includes(release) || longSearch.test(name))) return "onlyIfNamed"
  if (!isSystem && tier !== "quick") return "forSystem"
  if (isSystem && tier === "quick" && !hasVariants) return "forQuick"
  if (isNamed || isListed || tierOfCopy === undefined) return "run"
  if (tierOfCopy !== "hunt") return "copyInCi"
  return isSystem ? "copyInHunt" : "run"
}

/** For example "2 run here, 5 left to --system". */
export const summaryOf = (ofFiles: ReadonlyArray<Outcome>): string =>
  Object.entries(outcomes)
    .flatMap(([outcome, words]) => {
      const count = ofFiles.filter((other) => other === outcome).length
      return count === 0 ? [] : [`${count} ${words}`]
    })
    .join(", ")
