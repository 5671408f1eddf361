/** One instance, written as docs/guide/embedded-cluster.md teaches. It prints each event as a line of JSON. */
import { EventEmitter, once } from "node:events"
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import { json } from "node:stream/consumers"
import { open } from "reefkv"
import { openSql } from "reefkv/sql"
import { items, picks, shipments, toShip } from "./schema.mjs"

const { version } = JSON.parse(readFileSync(new URL("node_modules/reefkv/package.json", import.meta.url), "utf8"))
const { address, cluster, directory } = JSON.parse(process.argv[2])
const onEvent = (event) => console.log(JSON.stringify({ at: new Date(), ...event, error: event.error?.message }))

const db = await open(directory, { cluster, onEvent })
onEvent({ type: "opened" })
const sql = openSql(db, [items, picks])
// Release 0.10 lacks the option.
await sql.ready(version.startsWith("0.10.") ? {} : { retryForMs: 600_000 })

const consumer = db.in(toShip).consume(
  (job) =>
    db.transaction(async (tx) => {
      const before = await tx.in(shipments).get(job.value)
      await tx.in(shipments).put(job.value, { id: job.value, count: (before?.count ?? 0) + 1 })
      await job.done(tx)
    }),
  { concurrency: 4 }
)

const valuesOf = async (list) => (await list.toArray()).map(([, value]) => value)
const stopping = new AbortController()
const screen = new EventEmitter().setMaxListeners(0)
let newest = []
const showNewest = async () => {
  const query = (q) => valuesOf(q.in(picks).list({ reverse: true, limit: 10 }))
  for await (newest of db.live(query, { signal: stopping.signal })) screen.emit("result")
}
// A failure of the live query ends the process, which the drill reports.
const showing = showNewest()
await once(screen, "result")

const calls = {
  write: ({ id, item }) =>
    db.transaction(async (tx) => {
      await tx.in(items).update(item, (row) => ({ ...row, picked: row.picked + 1 }))
      await tx.in(picks).insert(id, { id, item })
      await tx.in(toShip).send(id)
    }),
  read: ({ item }) => valuesOf(db.in(items).find({ sku: `sku-${item}` })),
  sql: () => sql`select count(*) as items, sum(picked) as picked, (select count(*) from picks) as picks from items`,
  live: async ({ id }) => {
    while ((newest[0]?.id ?? 0) < id) await once(screen, "result")
    return newest
  },
  jobs: () => db.in(toShip).counts(),
  lists: () => Promise.all([items, picks, shipments].map((one) => valuesOf(db.in(one).list()))),
  tables: async () => [await sql`select * from items order by id`, await sql`select * from picks order by id`]
}

const [host, port] = address.split(":")
const server = createServer(async (request, response) => {
  const answer = await calls[request.url.slice(1)](await json(request)).then(
    (value) => ({ value }),
    (error) => ({ error: `${error.reason}: ${error.message}` })
  )
  response.setHeader("connection", "close").end(JSON.stringify(answer))
}).listen(Number(port), host, () => onEvent({ type: "ready" }))

await once(process, "SIGTERM")
await once(server.close(), "close")
stopping.abort()
await Promise.all([showing, consumer.stop()])
await db.close()
