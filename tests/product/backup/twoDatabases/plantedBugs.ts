/** Bugs in the two rules of decision 42, each with a story that finds it. */
import type { Patch } from "../../../sim/src/mutants/Mutant.ts"
import type { Story } from "./stories.ts"

export interface PlantedBug extends Patch {
  readonly name: string
  /** Further changes, which remove guards that would make the bug harmless. */
  readonly also?: ReadonlyArray<Patch>
  readonly foundBy: Story
  /** The beginning of the rule that the story breaks. */
  readonly breaks: string
}

export const plantedBugs: ReadonlyArray<PlantedBug> = [
  {
    name: "a container replaces a writer that has not closed",
    in: "refusedIn",
    from: 'container: ["open"]',
    to: "container: []",
    foundBy: "all kinds",
    breaks: "rule A"
  },
  {
    name: "a cluster replaces a writer that has not closed",
    in: "refusedIn",
    from: 'cluster: ["open", "held"]',
    to: 'cluster: ["held"]',
    foundBy: "all kinds",
    breaks: "rule A"
  },
  {
    name: "a close is not recorded",
    in: "openWithBackup",
    from: ".then(recordClose)",
    foundBy: "an old copy in an outage",
    breaks: "liveness"
  },
  {
    name: "an older copy serves",
    in: "judgeRefused",
    from: "yield* isOlderCopy(parts, marks, last, timeline?.bases[0]?.firstLog)",
    to: "false",
    foundBy: "all kinds",
    breaks: "rule B"
  },
  {
    name: "a seeded disk serves",
    in: "judgeRefused",
    from: "if (restored === undefined) return neverUsed(parts)",
    to: 'if (restored === undefined) return "unconfirmed"',
    foundBy: "all kinds",
    breaks: "rule B"
  },
  {
    name: "a displaced database is refused",
    in: "judgeRefused",
    from: "hasUsed || hasWritten",
    to: "false",
    foundBy: "all kinds",
    breaks: "liveness"
  }
]
