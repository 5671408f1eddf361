/** The SQLite thread needs real time. So timeouts are long, and a test reaches them with `advanceClock`. */
import { afterEach, expect, mock, spyOn } from "bun:test"
import { Worker } from "node:worker_threads"
import { z } from "zod"
import { collection, open } from "../../reefkv/src/index.ts"

export const patient = { timeoutMs: 600_000 }

export const define = (name, more = {}) =>
  collection(name, { key: [Number], value: z.object({ n: z.int(), t: z.string().default("none") }), ...more })
export const items = define("items")
export const others = define("others")
export const many = (count, t = "text") => Array.from({ length: count }, (_, n) => [n, { n, t }])

/** Returns a function that opens a database for one test, and records the causes of its builds. */
export const databases = () => {
  const opened = []
  afterEach(async () => {
    mock.restore()
    for (const db of opened.splice(0).reverse()) await db.close()
  })
  return async (options = {}) => {
    const builds = []
    const onEvent = (event) => event.type === "sql-build" && builds.push(`${event.collection} ${event.cause}`)
    const db = await open({ onEvent, ...patient, ...options })
    opened.push(db)
    return { db, builds }
  }
}

export const rowsOf = async (sql, text, options?) => (await sql.batch([{ sql: text }], options)).results[0].rows

export const failureOf = (call) =>
  call.then(
    () => "no error",
    (error) => `${error.reason}: ${error.message}`
  )

/** Compares the tables with `list` at the query's timestamp, and returns their rows. */
export const compare = async (db, sql, ...tables) => {
  const { results, timestamp } = await sql.batch(
    tables.map(({ name }) => ({ sql: `select * from ${name} order by 1` }))
  )
  for (const [i, table] of tables.entries()) {
    const listed = await db.snapshot({ timestamp }).in(table).list().toArray()
    expect(results[i].rows).toEqual(listed.map(([[key], { n, t }]) => [key, n, t]))
  }
  return results.flatMap(({ rows }) => rows)
}

const colours = ["red", "green", "blue"]
export const worded = (count, shift = 0) =>
  Array.from({ length: count }, (_, n) => [n, { n, t: `${colours[(n + shift) % 3]} w${n}` }])

/** Works like `compare`, and also checks that the search index finds exactly the rows that have each colour. */
export const compareSearch = async (db, sql, table) => {
  const rows = await compare(db, sql, table)
  for (const word of colours) {
    const found = await rowsOf(
      sql,
      `select r._key from ${table.name}_search('${word}') s left join ${table.name} r on r.rowid = s.rowid order by 1`
    )
    expect(found.flat()).toEqual(rows.filter(([, , t]) => t.includes(word)).map(([key]) => key))
  }
  return rows
}

/** Holds back the next request of this kind, as if the thread were busy with it. */
export const holdNext = (method) =>
  new Promise((resolve) => {
    const post = Worker.prototype.postMessage
    const spy = spyOn(Worker.prototype, "postMessage").mockImplementation(function (request) {
      if (request[0] !== method) return post.call(this, request)
      spy.mockRestore()
      resolve({ worker: this, release: () => post.call(this, request) })
    })
  })
