/** Measures one row. The sides take turns with the same calls, so a change of the machine's speed affects all alike. */

import type { RowName } from "../suites.ts"
import type { Slicing } from "./pairedPlans.ts"
import type { Request } from "./Request.ts"
import type { Side } from "./Side.ts"

/** The first sides are this version and its control. The other versions follow, each with its control. */
const ownSides = 2

/** A side is a little faster right after another has done the same work, so each order is followed by its reverse. */
export const turnsOf = <A>(sides: ReadonlyArray<A>, round: number): ReadonlyArray<A> => {
  const first = Math.floor(round / 2) % sides.length
  const rotated = [...sides.slice(first), ...sides.slice(0, first)]
  return round % 2 === 0 ? rotated : rotated.reverse()
}

/** Returns the CPU time of each measured slice, for each side. A side that lacks the row has no slices. */
export const alternate = async (
  sides: ReadonlyArray<Side>,
  row: RowName,
  { calls, slices, warmUp }: Slicing,
  plantPercent: number
): Promise<ReadonlyArray<ReadonlyArray<number>>> => {
  const all = sides.map((side, i) => ({ side, isOwn: i < ownSides, slicesMs: [] as Array<number> }))
  const begin: Request = { type: "begin", row, calls: calls * (warmUp + slices) }
  const hasRow = await Promise.all(sides.map((side) => side.ask(begin)))
  const active = all.filter((_, i) => hasRow[i] === 1)
  for (let round = 0; round < warmUp + slices; round++) {
    for (const { isOwn, side, slicesMs } of turnsOf(active, round)) {
      const ms = await side.ask({ type: "slice", calls, plantPercent: isOwn ? plantPercent : 0 })
      if (round >= warmUp) slicesMs.push(ms)
    }
  }
  const answers = await Promise.all(active.map(({ side }) => side.ask({ type: "end" })))
  if (new Set(answers).size > 1)
    throw new Error(`the answers differ: ${active.map(({ side }, i) => `${answers[i]} from ${side.name}`).join(", ")}`)
  return all.map(({ slicesMs }) => slicesMs)
}
