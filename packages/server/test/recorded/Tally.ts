import { compare } from "./compare.ts"
import type { Difference } from "./differences.ts"
import type { Fields, Step } from "./recordings.ts"

export const countsOf = (differences: ReadonlyArray<Difference>): Record<string, number> =>
  Object.fromEntries(differences.map(({ count, reason }) => [reason, count]))

/** Compares replies with the recorded ones, and counts their differences by the listed reasons. */
export class Tally {
  readonly unlisted: Array<string> = []
  readonly counts: Record<string, number> = {}
  private readonly differences: ReadonlyArray<Difference>

  constructor(differences: ReadonlyArray<Difference>) {
    this.differences = differences
  }

  add(place: string, step: Step, ours: Fields): "equal" | "different" | "diverged" {
    const changes = compare(step.resp, ours)
    let hasDiverged = false
    for (const change of changes) {
      const line = `${place} ${step.cmd}${step.note === undefined ? "" : ` (${step.note})`}: ${change}`
      const listed = this.differences.find(({ pattern, when }) => pattern.test(line) && when?.(step) !== false)
      if (listed === undefined) this.unlisted.push(`${line} ${JSON.stringify({ ...step, ours })}`)
      else this.counts[listed.reason] = (this.counts[listed.reason] ?? 0) + 1
      hasDiverged ||= listed === undefined || listed.diverges === true
    }
    if (hasDiverged) return "diverged"
    return changes.length === 0 ? "equal" : "different"
  }
}
