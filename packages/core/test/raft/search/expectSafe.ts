import { expect } from "bun:test"
import type { Bound } from "./Bound.ts"
import { search } from "./search.ts"

/** Fails if a rule is broken within the bound, or if the search never reaches the events that the rules guard. */
export function expectSafe(name: string, bound: Bound): void {
  const { failure, groupStates, seen, voterStates } = search(bound)
  console.log(`${name}: ${groupStates} states of the group, ${voterStates} states of voters`)
  if (failure !== undefined) throw new Error(failure)
  expect(seen.lastWonTerm).toBe(bound.lastTerm)
  expect(seen.lease).toBe(bound.budgets[1]?.leaderTicks !== undefined)
  expect(seen.lastApplied).toBeGreaterThan(bound.budgets[1]?.proposals ?? 0)
}
