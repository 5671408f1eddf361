/** Watches and live queries, which follow the writes of all features. */
import { type Features, ownOf, rewrite, textsOf } from "../Feature.ts"
import { type Row, same } from "../Model.ts"

export const changes: Features = {
  watches: {
    run: async (side) => {
      const { lane, model, size, table } = side
      const { oldest } = model
      const watch = table.watch()
      await watch.ready
      // Another feature may be a watch too, and each ends at its own last row.
      const lastId = -1
      const seen = new Map<string, Array<Row | undefined>>()
      const add = (to: typeof seen, key: string, row: Row | undefined) => to.set(key, [...(to.get(key) ?? []), row])
      const following = (async () => {
        let last = 0n
        for await (const { key, revision, value } of watch) {
          same("revisions do not decrease", revision >= last, true)
          last = revision
          if (key[1] !== lastId) add(seen, key.join(), value)
          else if (key[0] === lane.name) return
        }
        throw new Error("the watch has ended by itself")
      })()
      const writing = async () => {
        await side.together(async () => textsOf(await rewrite(side)))
        const row = lane.newRow(lastId, Math.min(size.bytes, 8))
        await lane.write(new Map([[lastId, row]]), () => table.put([lane.name, lastId], row))
      }
      await Promise.all([following, writing()])
      const expected: typeof seen = new Map()
      for (const [i, { name, writes }] of model.lanes.entries()) {
        for (const { changes } of writes.slice(oldest[i])) {
          for (const [id, row] of changes) if (id !== lastId) add(expected, `${name},${id}`, row)
        }
      }
      const sorted = (some: typeof seen) => [...some].sort(([a], [b]) => (a < b ? -1 : 1))
      same("the changes of each row", sorted(seen), sorted(expected))
    }
  },

  "live-queries": {
    run: async (side) => {
      const { db, lane, model, shared } = side
      const results = db.live((q) => q.in(shared).list().toArray())[Symbol.asyncIterator]()
      // A result may be older than the last acknowledged write, but not older than the query.
      const { oldest } = model
      let latest = (await results.next()).value
      const awaitRows = async (isCurrent: () => boolean) => {
        while (!isCurrent()) {
          latest = (await results.next()).value
          model.check("live query", latest, oldest)
        }
      }
      await side.together(async () => {
        const entries = await rewrite(side)
        await awaitRows(() => Bun.deepEquals(ownOf({ lane }, latest), entries))
        return textsOf(entries)
      })
      await awaitRows(() => Bun.deepEquals(latest, model.entries))
      await results.return?.()
    }
  }
}
