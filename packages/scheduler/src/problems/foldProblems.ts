/**
 * Combines the problems that have one cause into one line. For example, a dead node shows as a silent store, a silent
 * scheduler, and replicas that are down.
 */

import { allowsRestart } from "@reefkv/wire/internal"
import type { Problem, ProblemKind } from "../contract/Problem.ts"
import { hostOf, thisMachine } from "./machineRisks.ts"

/** A machine has one of these faults at a time. Earlier kinds in the list describe the cause better. */
const faultKinds: ReadonlyArray<ProblemKind> = [
  "slow-disk",
  "slow-process",
  "unreachable",
  "bad-network",
  "silent-store",
  "silent-scheduler",
  "lagging-store"
]

/** Processes on the loopback address count as separate machines, as in tests and the playground. */
const placeOf = (machine: string): string => (hostOf(machine) === thisMachine ? machine : hostOf(machine))

const keyOf = (problem: Problem): string | Problem => {
  const { kind, machine, text } = problem
  if (kind === "unmeasured") return kind
  if (machine === undefined) return problem
  return `${placeOf(machine)} ${faultKinds.includes(kind) ? "fault" : kind === "wrong-clock" ? kind : text}`
}

/** Each problem as it was found, also those that are part of another line. */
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

/** Critical problems come first. The result can be folded again with further problems. */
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
  // A rolling restart waits while a store is `unmeasured`, so only a problem that also blocks the restart may hide that
  // line.
  const hasFailure = all.some((problem) => problem.kind !== "unmeasured" && !allowsRestart(problem))
  return groups
    .filter(([first]) => !(isExplained && first === down) && !(hasFailure && first?.kind === "unmeasured"))
    .map((group) => merge(down !== undefined && isExplained && group === causes[0] ? [...group, down] : group))
    .sort((a, b) => Number(b.severity === "critical") - Number(a.severity === "critical"))
}
