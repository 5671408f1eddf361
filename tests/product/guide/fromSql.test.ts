/** Runs both cells of each table row in docs/guide/from-sql.md on the same data. readme.system.test.ts runs the page's programs. */
import { Database } from "bun:sqlite"
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { collection, open } from "reefkv"
import { z } from "zod"

const guide = readFileSync(join(import.meta.dir, "../../../docs/guide/from-sql.md"), "utf8")
const [, tables] = /^```sql\n(.*?)^```$/ms.exec(guide)
const [definitions] = /^const Users = .*?(?=^await using)/ms.exec(guide)
const { Users, Posts } = new Function("collection", "z", `${definitions} return { Users, Posts }`)(collection, z)
const pairs = Array.from(guide.matchAll(/^\| `(.*)` \| `(.*)` \|$/gm), ([, sql, form]) => [sql, form])

const stored = {
  users: ["adele", "bob", "Ada"].map((name, i) => ({ id: i + 1, email: `${name}@example.org`, plan: "trial" })),
  posts: Array.from({ length: 70 }, (_, i) => ({
    id: i + 1,
    userId: (i % 3) + 1,
    title: i % 4 === 0 ? "" : `title ${i}`,
    score: (i * 11) % 70,
    topic: i % 5 === 0 ? null : "tea"
  }))
}

/** `DISTINCT` gives bare values, and a join gives a nested row. */
const flattened = (row, column) => {
  if (typeof row !== "object" || row === null) return { [column]: row }
  const { user, ...own } = row
  return { ...own, ...user }
}

/** A result in the shape that SQLite gives. */
const rowsOf = async (result, [column]) => {
  if (typeof result === "number") return [{ [column]: result }]
  if (Symbol.asyncIterator in result) return result.values()
  if (!Array.isArray(result)) return [result]
  return Array.isArray(result[0]) ? [result[1]] : result.map((row) => flattened(row, column))
}

test("each row of the tables is found", () => {
  expect(pairs).toHaveLength(guide.match(/^\| (?!SQL|---)/gm).length)
})

test.each(pairs)("%s", async (sql, form) => {
  using sqlite = new Database(":memory:")
  sqlite.run(tables)
  await using db = await open()
  const here = { users: db.in(Users), posts: db.in(Posts) }
  for (const [name, rows] of Object.entries(stored)) {
    await here[name].load(rows)
    for (const values of rows.map(Object.values)) {
      sqlite.run(`INSERT INTO ${name} VALUES (${values.map(() => "?")})`, values)
    }
  }
  const expected = sqlite.query(sql).all()
  const result = await new Function(`return async (users, posts) => ${form}`)()(here.users, here.posts)
  if (/^SELECT|RETURNING/.test(sql)) expect(await rowsOf(result, Object.keys(expected[0]))).toEqual(expected)
  for (const name of Object.keys(stored)) {
    expect(await here[name].list().values()).toEqual(sqlite.query(`SELECT * FROM ${name} ORDER BY id`).all())
  }
})
