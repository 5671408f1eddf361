/** Reads all data of the application, by keys and by indexes, in the form of `Model.expected`. */
import { cities, countries, queues, spaces, tags, viewOf } from "../vocabulary.ts"
import { countOpen } from "./jobCalls.ts"
import { isFile } from "./writeCalls.ts"

const idsOf = async (list) => (await list.toArray()).map(([[id]]) => id)

const readMembers = async (table, { cityField, toModel, version }, found: Record<string, unknown>) => {
  let cursor: string | undefined
  do {
    const page = table.list({ limit: 16, cursor })
    for await (const [[id], member] of page) found[`member/${id}`] = viewOf(version, toModel(member))
    cursor = page.cursor
  } while (cursor !== undefined)
  found["by/email"] = await idsOf(table.listBy("email"))
  for (const city of cities) found[`by/city/${city}`] = await idsOf(table.by(cityField, city))
  for (const space of spaces)
    found[`by/email/${space}`] = (await table.getBy("email", `0@space${space}.example`))?.[0][0]
  if (version === 1) return
  for (const country of countries) found[`by/country/${country}`] = await idsOf(table.by("address.country", country))
  for (const tag of tags) found[`by/tag/${tag}`] = await idsOf(table.by("tags[]", tag))
}

const countFile = (found, prefix: string, value: Uint8Array, batch: number, i: number) => {
  if (!isFile(value, batch, i)) throw new Error(`file ${i} of batch ${batch} has other bytes`)
  found[prefix + batch] = (found[prefix + batch] ?? 0) + 1
}

/** With a timestamp it reads the past, which raw keys and queues do not have. */
export const readAll = async (app, { timestamp }) => {
  const { db } = app
  const snapshot = db.snapshot(timestamp === undefined ? {} : { timestamp })
  const found: Record<string, unknown> = {}
  await readMembers(snapshot.in(app.members), app, found)
  for (const name of ["accounts", "receipts", "results"]) {
    for await (const [[id], value] of snapshot.in(app[name]).list()) found[`${name}/${id}`] = value
  }
  for await (const [[batch, i], value] of snapshot.in(app.files).list()) countFile(found, "files/", value, batch, i)
  for (const key of [["transfers"], ...spaces.map((space) => ["visits", space])]) {
    const total = await snapshot.total(key)
    if (total !== 0n) found[key.join("/")] = total
  }
  if (timestamp !== undefined) return found

  for await (const [key, value] of db.raw.scan({ prefix: "life/" })) {
    const [, kind, number, i] = Buffer.from(key).toString().split("/")
    if (kind === "file") countFile(found, "now/files/", value, Number(number), Number(i))
    else found[`now/swap/${number}`] = Number(Buffer.from(value).toString())
  }
  for (const name of queues) {
    found[`now/open/${name}`] = await countOpen(db, app[name])
    for await (const { value } of db.in(app[name]).dead()) found[`now/dead/${name}/${value.stamp}`] = true
  }
  return found
}
