/** Changes of the shared collection's definition, while the other features keep using the old one. */
import { z } from "zod"
import { collection } from "../../salvage/product.ts"
import { changesOf, type Features, newEntries, ownOf, sharedOptions, textsOf } from "../Feature.ts"
import { byKey, type Entry, type Row, same } from "../Model.ts"

type Renamed = Omit<Row, "text"> & { readonly body: string }
const up = ({ text, ...rest }: Row): Renamed => ({ ...rest, body: text })
const down = ({ body, ...rest }: Renamed): Row => ({ ...rest, text: body })

const renamedOptions = {
  ...sharedOptions,
  value: sharedOptions.value.omit({ text: true }).extend({ body: z.string() }),
  migrations: [{ up, down, keeps: ["tag", "code", "score"] }]
} as const

export const schemas: Features = {
  backfill: {
    run: async (side) => {
      const { db, lane, model, shared } = side
      // Two backfills in neighbouring lanes build different indexes.
      const fields = model.lanes.indexOf(lane) % 2 === 0 ? "score" : (["score", "code"] as const)
      const wider = collection(shared.name, { ...sharedOptions, index: ["tag", fields] })
      const search = () =>
        model.read("the new index", () => db.in(wider).listBy(fields).toArray(), {
          order: (a, b) => a[1].score - b[1].score || byKey(a, b)
        })
      await side.together(async () => {
        await db.indexed(wider)
        return textsOf(ownOf(side, await search()))
      })
      await search()
      same("faults after the backfill", (await db.checkIndexes(wider)).examples, [])
    }
  },

  migrations: {
    run: (side) =>
      side.together(async () => {
        const { db, lane, model, shared } = side
        const newer = db.in(collection(shared.name, renamedOptions))
        const entries = newEntries(side)
        await lane.write(changesOf(entries), () => newer.putMany(entries.map(([key, row]) => [key, up(row)])))
        const read = async () => (await newer.list().toArray()).map(([key, row]): Entry => [key, down(row)])
        return textsOf(ownOf(side, await model.read("list with a migration", read)))
      })
  },

  checks: {
    run: (side) =>
      side.together(async () => {
        const { db, lane, shared } = side
        const { examples, faults, repaired, rows } = await db.checkIndexes(shared, { repair: true })
        same("checkIndexes", { examples, faults, repaired }, { examples: [], faults: 0, repaired: 0 })
        same("checkIndexes has read the rows that nothing changes", rows >= side.size.count, true)
        return textsOf(lane.entries)
      })
  }
}
