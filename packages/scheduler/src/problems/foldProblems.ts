/**
 * Combines the problems that have one cause into one line. For example, a dead node shows as a silent store, a silent
 * scheduler, and replicas that are down.
 */

import { allowsRestart } from "@reefkv/wire"
import type { Problem, ProblemKind } from "../contract/Problem.ts"
import { hostOf, thisMachine } from "./machineRisks.ts"

/**
 * The kinds of fault that are combined into one line per machine. An earlier kind in the list describes the cause
 * better than a later kind.
 */
const faultKinds: ReadonlyArray<ProblemKind> = [
  "slow-disk",
  "slow-process",
  "unreachable",
  "bad-network",
  "silent-store",
  "silent-scheduler",
  "lagging-store"
]

/**
 * Returns the key that identifies a machine, normally its host. Processes on the loopback address count as separate
 * machines, because tests and the playground simulate machines that way.
 */
const placeOf = (machine: string): string => (hostOf(machine) === thisMachine ? machine : hostOf(machine))

const keyOf = (problem: Problem): string | Problem => {
  const { kind, machine, text } = problem
  if (kind === "unmeasured") return kind
  if (machine === undefined) return problem
  return `${placeOf(machine)} ${faultKinds.includes(kind) ? "fault" : kind === "wrong-clock" ? kind : text}`
}

/** Undoes `foldProblems`: replaces each combined problem by its parts. */
export const unfoldProblems = (problems: ReadonlyArray<Problem>): ReadonlyArray<Problem> =>
  problems.flatMap((problem) => problem.parts ?? [problem])

const merge = (parts: ReadonlyArray<Problem>): Problem => {
  const first = parts[0]!
  if (parts.length === 1) return first
  const causes = parts.filter(({ kind }) => kind !== "down-replica")
  const isOfNetwork = first.kind === "unreachable" || first.kind === "bad-network"
  const isNews = ({ kind, storeIds }: Problem) => {
    if (!faultKinds.includes(kind)) return false
    if (storeIds.length > 0) return storeIds.some((id) => !first.storeIds.includes(id))
    return kind !== first.kind && !isOfNetwork
  }
  return {
    ...first,
    text: causes
      .filter((part) => part === first || isNews(part))
      .map(({ text }) => text)
      .join("; "),
    storeIds: [...new Set(causes.flatMap(({ storeIds }) => storeIds))],
    regionIds: parts.find(({ regionIds }) => regionIds.length > 0)?.regionIds ?? [],
    parts
  }
}

/**
 * Combines the problems that have one cause, and sorts critical problems first. The result can be folded again with
 * further problems.
 */
export const foldProblems = (problems: ReadonlyArray<Problem>): ReadonlyArray<Problem> => {
  const all = unfoldProblems(problems)
  const groups = [...Map.groupBy(all, keyOf).values()].map((group) =>
    group.sort(
      (a, b) => faultKinds.indexOf(a.kind) - faultKinds.indexOf(b.kind) || b.storeIds.length - a.storeIds.length
    )
  )
  const down = all.find(({ kind }) => kind === "down-replica")
  const causeOf = (id: number) =>
    groups.find((group) => group.some(({ kind, storeIds }) => faultKinds.includes(kind) && storeIds.includes(id)))
  const causes = down?.storeIds.map(causeOf) ?? []
  const isExplained = causes.length > 0 && !causes.includes(undefined)
  // Hide the `unmeasured` line only if another problem blocks a rolling restart. A rolling restart must wait while a
  // store is unmeasured, and relies on the status to tell it so.
  const hasFailure = all.some((problem) => problem.kind !== "unmeasured" && !allowsRestart(problem))
  return groups
    .filter(([first]) => !(isExplained && first === down) && !(hasFailure && first?.kind === "unmeasured"))
    .map((group) => merge(down !== undefined && isExplained && group === causes[0] ? [...group, down] : group))
    .sort((a, b) => Number(b.severity === "critical") - Number(a.severity === "critical"))
}
