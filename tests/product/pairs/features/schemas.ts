/** Changes of definitions. Most change the shared collection's, while the other features keep using the old one. */
import { z } from "zod"
import { indexOf, tuplesWith } from "../../../../packages/database/src/index.ts"
import { collection, unchecked } from "../../salvage/product.ts"
import { changesOf, type Features, newEntries, numbers, ownOf, type Side, sharedOptions, textsOf } from "../Feature.ts"
import { byKey, type Entry, type Row, same } from "../Model.ts"

type Renamed = Omit<Row, "text"> & { readonly body: string }
const up = ({ text, ...rest }: Row): Renamed => ({ ...rest, body: text })
const down = ({ body, ...rest }: Renamed): Row => ({ ...rest, text: body })

const renamedOptions = {
  ...sharedOptions,
  value: sharedOptions.value.omit({ text: true }).extend({ body: z.string() }),
  migrations: [{ up, down, keeps: ["tag", "code", "score"] }]
} as const

interface Note {
  readonly tag: string
  readonly writes?: number
  readonly isNew?: boolean
}
type NoteEntry = readonly [key: [number], value: Note]

/** For changes that would lock out the other features, and so need collections of their own. */
const noteOptions = { key: [Number], value: unchecked<Note>() } as const

const countWrite = (note: Note, stored?: Note): Note => ({ ...note, writes: (stored?.writes ?? 0) + 1 })

const dropIndex = async ({ db, name }: Side, entries: ReadonlyArray<NoteEntry>): Promise<void> => {
  const indexed = collection(`${name}-indexed`, { ...noteOptions, index: ["tag"] })
  const range = tuplesWith(indexOf(indexed.name, "tag"))
  const indexEntries = () => db.raw.snapshot().scan(range).toArray()
  await db.in(indexed).putMany(entries)
  same("index entries", (await indexEntries()).length, entries.length)
  await db.dropIndex(collection(indexed.name, noteOptions), "tag")
  same("index entries after dropIndex", await indexEntries(), [])
}

const upgrade = async ({ db, name }: Side, entries: ReadonlyArray<NoteEntry>): Promise<void> => {
  const older = collection(`${name}-upgraded`, noteOptions)
  await db.in(older).putMany(entries)
  const tried = new Set<string>()
  const mark = (note: Note): Note => {
    tried.add(note.tag)
    return { ...note, isNew: true }
  }
  const unmark = ({ isNew: _, ...note }: Note): Note => note
  await db.upgrade(collection(older.name, { ...noteOptions, migrations: [{ up: mark, down: unmark }] }))
  same(
    "rows in the dry run of upgrade",
    [...tried],
    entries.map(([, { tag }]) => tag)
  )
}

export const schemas: Features = {
  backfill: {
    waitsForLeases: true,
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

  deploys: {
    waitsForLeases: true,
    hasOwnData: true,
    run: (side) =>
      side.together(async (round) => {
        const { db, name, size } = side
        const notes = db.in(collection(name, { ...noteOptions, onWrite: countWrite }))
        const entries = numbers(size.count).map((id): NoteEntry => [[id], { tag: `t${id}` }])
        const write = async () => {
          await notes.putMany(entries)
          await notes.putMany(entries)
          const rows = await notes.list().toArray()
          same(
            "results of onWrite",
            rows,
            entries.map(([key, note]) => [key, { ...note, writes: 2 * round + 2 }])
          )
          return rows.map(([, { tag }]) => tag)
        }
        // On a cluster, each of these changes waits for several leases of seconds. So they run once, and at the same time.
        const changes = round === 0 ? [dropIndex(side, entries), upgrade(side, entries)] : []
        const [tags] = await Promise.all([write(), ...changes])
        return tags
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
