/** SQL, whose copy is built and kept current beside the writes of all features. */
import { existsSync } from "node:fs"
import { inCheckout } from "../../salvage/product.ts"
import { type Feature, type Features, rewrite, textsOf } from "../Feature.ts"
import { type Entry, same } from "../Model.ts"

const entry = inCheckout("reefkv/src/sql.ts")

const feature: Feature = {
  run: async (side) => {
    const { db, model, shared } = side
    const { openSql }: typeof import("../../../../packages/reefkv/src/sql.ts") = await import(entry)
    await using sql = openSql(db, [{ collection: shared, search: ["tag"] }])
    const select = async (): Promise<Array<Entry>> => {
      const { results, timestamp } = await sql.batch([
        { sql: `select _key0, _key1, tag, code, score, text from "${shared.name}" order by 1, 2` },
        { sql: `select count(*) from "${shared.name}_search"(?)`, params: ["a0 OR b1"] }
      ])
      const entries = results[0]!.rows.map(
        ([lane, id, tag, code, score, text]) => [[lane, id], { tag, code, score, text }] as Entry
      )
      same("SQL and list at its timestamp", entries, await db.snapshot({ timestamp }).in(shared).list().toArray())
      same("search", results[1]!.rows, [[entries.filter(([, { tag }]) => tag === "a0" || tag === "b1").length]])
      return entries
    }
    // The first query reads the rows of the size in its build, and the second gets as many from the change feed.
    await side.together(async () => {
      await model.read("SQL", select)
      const written = await rewrite(side)
      await model.read("SQL after a write", select)
      return textsOf(written)
    })
    await model.read("SQL at the end", select)
  }
}

/** `TEST_CHECKOUT` can name a release without SQL. */
export const sql: Features = existsSync(entry) ? { sql: feature } : {}
