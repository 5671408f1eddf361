/** The shared collection gets a reference, so the writes of all other features are checked too. It has TTLs, and so is no parent. */
import { collection, unchecked } from "../../salvage/product.ts"
import { changesOf, deletionOf, type Features, newEntries, rejects, sharedOptions, textsOf } from "../Feature.ts"
import { type Entry, laneNames, same } from "../Model.ts"

const usualTags = laneNames.flatMap((lane) => [`${lane}0`, `${lane}1`])

export const references: Features = {
  references: {
    waitsForLeases: true,
    run: async (side) => {
      const { db, lane, shared, size, table } = side
      const tags = collection(`${shared.name}-tags`, { key: [String], value: unchecked<boolean>() })
      const tagged = collection(shared.name, { ...sharedOptions, references: [{ on: "tag", to: tags }] })
      const addTags = (names: ReadonlyArray<string>) => db.in(tags).putMany(names.map((name) => [name, true]))
      const check = async () => same("orphans", (await db.checkReferences(tagged)).orphans, [])
      await addTags(usualTags)
      await side.together(async (round) => {
        const children = newEntries(side, size.count).map(([key, row]): Entry => [key, { ...row, tag: row.code }])
        const parents = children.map(([, { tag }]) => tag)
        await rejects("children before their parents", db.in(tagged).insertMany(children), "missing-parent")
        await addTags(parents)
        await lane.write(changesOf(children), () => table.insertMany(children))
        await rejects("deleteMany of parents", db.in(tags).deleteMany(parents), "has-children")
        await rejects("clear of parents", db.in(tags).clear(), "has-children")
        if (round === 0) await check()
        const deleteBoth = () =>
          db.transaction(async (tx) => {
            await tx.in(shared).deleteMany(children.map(([key]) => key))
            return tx.in(tags).deleteMany(parents)
          })
        same("parents deleted with their children", await lane.write(deletionOf(children), deleteBoth), size.count)
        return textsOf(children)
      })
      await check()
    }
  }
}
