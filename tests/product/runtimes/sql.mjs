/** Runs SQL in the directory that the argument names, if any, with a kept copy. Then it does so in memory, and closes nothing. */
import { collection, open, unchecked } from "reefkv"
import { openSql, searchWords } from "reefkv/sql"

const notes = collection("notes", { key: [Number], value: unchecked() })

const main = async () => {
  for (const directory of [...process.argv.slice(2), ":memory:"]) {
    const db = await open(directory)
    const tables = [{ collection: notes, columns: { text: "string", cents: "bigint" }, search: ["text"] }]
    const options = directory === ":memory:" ? {} : { directory: `${directory}/sql` }
    if (options.directory !== undefined) {
      // This row stays only in the kept copy.
      await db.in(notes).put(3, { text: "old tea", cents: 5n })
      const earlier = openSql(db, tables, options)
      await earlier.ready()
      await earlier.close()
      await db.in(notes).delete(3)
    }
    const sql = openSql(db, tables, options)
    await db.in(notes).put(1, { text: "green tea", cents: 2n ** 53n })
    await sql.ready()
    await db.in(notes).put(2, { text: "black tea", cents: 1n })
    const [{ cents, count }] = await sql`select count(*) as count, sum(cents) as cents
      from notes_search(${searchWords("tea")}) found join notes on notes.rowid = found.rowid`
    console.log(`${count} ${cents}`)
    if (directory !== ":memory:") await db.close()
  }
}
// A bundle as CommonJS has no top-level await.
void main()
