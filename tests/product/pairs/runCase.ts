/** Runs the features of one case at the same time, in a database that is open already. */
import { join } from "node:path"
import { collection } from "../salvage/product.ts"
import type { Case } from "./cases.ts"
import { changesOf, type Feature, newEntries, type Side, sharedOptions } from "./Feature.ts"
import { features } from "./features/all.ts"
import { Model, same } from "./Model.ts"
import { positionOf, sizeAt, usualSize } from "./thresholds.ts"
import type { Opened } from "./ways.ts"

type Round = Parameters<Side["together"]>[0]

const steadyRounds = 150

/** The pauses between the further rounds of a faster feature grow, so that a long call costs few of them. */
const pauseMsBefore = (round: number, { isSteady }: Feature): number =>
  8 ** Math.max(0, isSteady ? round - steadyRounds : round)

/** Starts all first rounds before any can end, and returns their values. */
const overlap = async (rounds: ReadonlyArray<Round>, names: ReadonlyArray<string>) => {
  const firsts = rounds.map((round) => round(0))
  let isOver = false
  const all = Promise.all(firsts).finally(() => {
    isOver = true
  })
  const repeat = async (round: Round, at: number) => {
    await firsts[at]
    for (let number = 1; ; number++) {
      await Promise.race([all, Bun.sleep(pauseMsBefore(number, features[names[at]!]!))])
      if (isOver) return
      await round(number)
    }
  }
  const [values] = await Promise.all([all, ...rounds.map(repeat)])
  return values
}

export interface Place {
  /** Differs for each case in a database. */
  readonly id: string
  readonly folder: string
  readonly archive: string | undefined
}

export const runCase = async ({ names, size }: Case, opened: Opened, { archive, folder, id }: Place): Promise<void> => {
  const { db, isEmbedded } = opened
  const firstSize = size === undefined ? usualSize : sizeAt(size.threshold, size.position)
  await features[names[0]!]!.inEmptyDatabase?.(db, join(folder, "empty"), firstSize)
  const shared = collection(id, sharedOptions)
  const table = db.in(shared)
  const model = new Model(names.length)
  const rounds: Array<Round> = []
  const ready = Promise.withResolvers<void>()
  const overlapped = ready.promise.then(() => overlap(rounds, names))
  const sides = model.lanes.map((lane, at): Side => {
    const together = async (round: Round) => {
      rounds[at] = round
      if (names.every((_, i) => i in rounds)) ready.resolve()
      await overlapped
    }
    const own = {
      lane,
      size: at === 0 ? firstSize : usualSize,
      name: `${id}-${lane.name}`,
      folder: join(folder, lane.name)
    }
    return { db, isEmbedded, shared, table, model, archive, together, ...own }
  })
  const filled = sides.map((side, at) => {
    const { hasOwnData, laneRowsMin = 0 } = features[names[at]!]!
    const { bytes, count } = hasOwnData ? usualSize : side.size
    return newEntries({ lane: side.lane, size: { bytes, count: Math.max(count, laneRowsMin) } })
  })
  const filling = table.putMany(filled.flat())
  await Promise.all(sides.map(({ lane }, at) => lane.write(changesOf(filled[at]!), () => filling)))
  if (size?.threshold.startsWith("engine-sqlite/")) await opened.flush?.()
  await Promise.all(
    names.map(async (name, at) => {
      await features[name]!.run(sides[at]!)
      if (!(at in rounds)) throw new Error(`${name} has not run beside the other features`)
    })
  )
  const [values] = await overlapped
  if (size !== undefined) same("the size that was reached", positionOf(size.threshold, values!), size.position)
  same("the rows at the end", await table.list().toArray(), model.entries)
  same("the index entries at the end", await table.listBy("tag").count(), model.entries.length)
  await table.clear()
  await opened.confirm()
}
