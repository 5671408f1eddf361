/**
 * Finds what only the user can know about the list of stores. A scheduler that has lost its data knows only the stores
 * that have joined since, and a replica knows only the members of its own region. Two things then cannot be checked:
 *
 * - An id that neither of them knows is a typo, or a dead store that shared no region with a survivor.
 * - Keys for which the scheduler has no region, and no survivor a usable replica, are lost, or are intact on stores that
 *   have not joined. An empty region would replace their data.
 */
import { CtlError } from "../CtlError.ts"
import type { Plan } from "./plan.ts"
import type { Situation } from "./situation.ts"

/** `unknownIds` are the named stores that the scheduler does not know. */
export const unlistedRefusal = ({ listed }: Situation, unknownIds: ReadonlyArray<number>): CtlError | undefined => {
  const ids = unknownIds.filter((id) => !listed.has(id))
  if (ids.length === 0) return undefined
  return new CtlError({
    message: `neither the scheduler nor a replica knows store ${ids.join(", ")}: check the id. If the id is right, and the scheduler has lost its data, add --confirm-stores`
  })
}

/** Returns why the ranges must not be recreated without `--confirm-stores`, if nothing records the stores of one. */
export const unrecordedText = (holes: Plan["lost"], askedStoreIds: ReadonlyArray<number>): string | undefined =>
  holes.some(({ regionId }) => regionId === 0)
    ? `The scheduler has no region for some keys, so they may be intact on stores that have not joined it. Start every store that is not lost (joined: ${askedStoreIds.join(", ")}). If no store is missing, add --confirm-stores to --create-empty`
    : undefined
