/**
 * The judge: plain SQLite tables. Each call runs completely before it returns its promise, and a loop reads its rows
 * with one statement. It shares no code with ReefKV.
 */
import { Database } from "bun:sqlite"
import type { Item, Version } from "./items.ts"
import type { Bounds, ByteTransaction, Items, Row, Rows, Side, Ttl } from "./Side.ts"
import { sortedItems, totalsOf } from "./sqliteReports.ts"

const tables = `
  create table items (id integer primary key, price, email unique, note, tags, members, state, expires);
  create table tickets (id integer primary key autoincrement);
  create table counters (name primary key, total);
  create table bytes (key primary key, value);`

/** Marks what was read. A spread copies the mark, so the older version passes on what it does not know. */
const wasRead = Symbol("was read")

/** The place of a row in the index of the version `caseless`. No address is empty. */
const caseless = "(coalesce(email, '') collate nocase)"

const reasons = { SQLITE_CONSTRAINT_PRIMARYKEY: "exists", SQLITE_CONSTRAINT_UNIQUE: "taken" }

const rowOf = ({ email, id, members, note, price, state, tags }): Row => {
  const read = JSON.parse(members).map((member) => ({ ...member, [wasRead]: true }))
  const item = {
    price,
    ...(email !== null && { email }),
    note,
    tags: JSON.parse(tags),
    members: read,
    state,
    [wasRead]: true
  }
  return [[id], item]
}

export const sqliteSide = (): Side & Disposable => {
  const db = new Database(":memory:")
  db.run(tables)
  let hours = 0
  const all = (sql: string, ...values) => db.query<never, never[]>(sql).all(...(values as never[]))
  const first = (sql: string, ...values) => db.query(sql).values(...values)[0]?.[0]
  const changes = (sql: string, ...values) => db.query(sql).run(...values).changes
  const atomically = async <A>(work: () => A): Promise<A> => {
    try {
      return db.transaction(work)()
    } catch (error) {
      throw Object.assign(error as Error, { reason: reasons[(error as { code: string }).code] })
    }
  }
  const inTransaction = async <A>(body: () => Promise<A>): Promise<A> => {
    db.run("begin")
    try {
      const result = await body()
      db.run("commit")
      return result
    } catch (error) {
      db.run("rollback")
      throw error
    }
  }

  /** `write` replaces or deletes one row. */
  const selecting =
    (write: (id: number, item: Item | undefined) => void) =>
    (field: string, options: Bounds<unknown>, equal?: unknown): Rows => {
      const { cursor, from, limit = Infinity, offset = 0, reverse, sort, startsWith, to, where = () => true } = options
      const [source, place] = field === "tags[]" ? ["items, json_each(tags) tag", "tag.value"] : ["items", field]
      const [order, after] = reverse ? ["desc", "<"] : ["asc", ">"]
      const nullable = field === caseless ? "email collate nocase" : place
      const isAny = Array.isArray(equal)
      const sql = `select items.*, ${isAny ? "0" : `min(${place})`} place from ${source}
      where ${place} >= coalesce(?1, ${place}) and (?2 is null or ${nullable} < ?2)
      and (?3 is null or ${place} in (select value from json_each(?3))) and (?4 is null or substr(${place}, 1, length(?4)) = ?4)
      group by items.id having ?5 is null or (place, items.id) ${after} (?5, ?6) order by place ${order}, items.id ${order}`
      const values = equal === undefined ? null : JSON.stringify([equal].flat())
      const bounds = [from, to, values, startsWith].flat().map((bound) => bound ?? null)
      const matching = (place = "[null, null]") =>
        all(sql, ...bounds, ...JSON.parse(place)).filter((found) => where(rowOf(found)[1], [found["id"]]))
      const idsOf = (found: Array<never>) => found.map((row) => row["id"])
      const page = () => {
        const after = sort ? sortedItems(db, idsOf(matching()), sort, cursor) : matching(cursor)
        const found = after.slice(offset)
        const last = found.length > limit ? found[limit - 1] : undefined
        return { rows: found.slice(0, limit).map(rowOf), cursor: last && JSON.stringify([last["place"], last["id"]]) }
      }
      const change = (changed: (item: Item) => Item | undefined) =>
        atomically(() => page().rows.map(([[id], item]) => write(id, changed(item))).length)
      const rows: Rows & { cursor: string | undefined } = {
        cursor: undefined,
        ...totalsOf(db, () => page().rows.map(([[id]]) => id)),
        count: async () => page().rows.length,
        first: async () => page().rows[0],
        keys: async () => page().rows.map(([key]) => key),
        page: async () => ({ ...page(), total: matching().length }),
        update: change,
        patch: (fields) => change((item) => ({ ...item, ...fields })),
        delete: () => change(() => undefined),
        async *[Symbol.asyncIterator]() {
          const found = page()
          rows.cursor = found.cursor
          yield* found.rows
        }
      }
      return rows
    }

  const items = (version: Version): Items => {
    const newField = (given: object, name: string) =>
      version !== "older" || wasRead in given ? given[name] : undefined
    const get = (id: number) => all("select * from items where id = ?", id).map(rowOf)[0]?.[1]
    const remove = (id: number) => changes("delete from items where id = ?", id)
    const insert = (id: number, item: Item, expires: unknown): void => {
      const members = item.members.map((one) => ({ ...one, admin: newField(one, "admin") ?? false }))
      const values = [item.price, item.email ?? null, item.note, JSON.stringify(item.tags), JSON.stringify(members)]
      changes(
        "insert into items values (?, ?, ?, ?, ?, ?, ?, ?)",
        id,
        ...values,
        newField(item, "state") ?? "open",
        expires
      )
    }
    const write = (rows: Array<Row>, replaces: boolean, { ttl }: Ttl = {}) =>
      atomically(() => {
        for (const [[id], given] of rows) {
          // The older version keeps the stored value of the field that it does not know.
          const item = version === "older" ? { ...given, state: get(id)?.state, [wasRead]: true } : given
          if (replaces) remove(id)
          insert(id, item, ttl === undefined ? null : hours + Number.parseInt(ttl, 10))
        }
      })
    const upsert = (id: number, change: (item: Item | undefined) => Item | undefined, ttl?: string) =>
      atomically(() => {
        const item = change(get(id))
        if (item === undefined) return undefined
        const expires = first("delete from items where id = ? returning expires", id) ?? null
        insert(id, item, ttl === undefined ? expires : hours + Number.parseInt(ttl, 10))
        return get(id)
      })
    const select = selecting((id, item) => {
      const expires = first("delete from items where id = ? returning expires", id)
      if (item !== undefined) insert(id, item, expires)
    })
    return {
      get: async ([id]) => get(id),
      getMany: async (keys) => keys.map(([id]) => get(id)),
      join: async (rows) => {
        const sql =
          "select items.* from json_each(?) given left join items on items.id = given.value ->> 'id' order by given.key"
        const found = all(sql, JSON.stringify(rows))
        return rows.map((row, i) => ({ ...row, item: found[i]["id"] === null ? undefined : rowOf(found[i])[1] }))
      },
      getBy: async (_, email) => all("select * from items where email = ?", email).map(rowOf)[0],
      list: (options = {}) => select("id", options),
      by: (field, value, options = {}) =>
        version === "caseless" ? select(caseless, options, value ?? "") : select(field, options, value),
      byAny: (field, values, options = {}) => select(field, options, values),
      listBy: (field, options = {}) => select(version === "caseless" ? caseless : field, options),
      put: (key, item, options) => write([[key, item]], true, options),
      insert: (key, item, options) => write([[key, item]], false, options),
      putMany: (rows, options) => write(rows, true, options),
      insertMany: (rows, options) => write(rows, false, options),
      update: ([id], change) =>
        atomically(() => {
          const item = get(id)
          if (item !== undefined)
            insert(id, change(item), first("delete from items where id = ? returning expires", id))
          return get(id)
        }),
      upsert: ([id], change, options) => upsert(id, change, options?.ttl) as Promise<Item>,
      patch: ([id], fields) => upsert(id, (item) => item && { ...item, ...fields }),
      expire: async ([id], ttl) =>
        changes("update items set expires = ? where id = ?", ttl && hours + Number.parseInt(ttl, 10), id) > 0,
      expiresIn: async ([id]) =>
        (first("select (expires - ?) * 3600000 from items where id = ?", hours, id) ?? undefined) as number | undefined,
      load: async (rows, options) => {
        for (const [position, row] of rows.entries()) {
          await write([row], options.overwrite, options).catch((error) =>
            Promise.reject(Object.assign(error, { position }))
          )
        }
        return rows.length
      },
      delete: async ([id]) => remove(id) > 0,
      deleteMany: async (keys) => keys.reduce((count, [id]) => count + remove(id), 0),
      clear: async ({ from, to }) =>
        changes("delete from items where id >= ? and id < ?", from?.[0] ?? -Infinity, to?.[0] ?? Infinity)
    }
  }

  const bytes: ByteTransaction = {
    put: (key, value) => void changes("replace into bytes values (?, ?)", key, value),
    delete: (key) => void changes("delete from bytes where key = ?", key),
    scan: ({ limit = -1, prefix, reverse }) => ({
      async *strings() {
        const sql = `select * from bytes where key glob ? order by key ${reverse ? "desc" : "asc"} limit ?`
        yield* all(sql, `${prefix}*`, limit).map(({ key, value }) => [key, value] as const)
      }
    })
  }

  const addition = "insert into counters values (?1, ?2) on conflict do update set total = total + ?2 returning total"
  const side: Side & Disposable = {
    items,
    createTicket: (id) => atomically(() => Number(first("insert into tickets values (?) returning id", id ?? null))),
    clearTickets: async () => changes("delete from tickets"),
    add: async ([name], amount) => BigInt(Number(first(addition, name, amount))),
    total: async ([name]) => BigInt(Number(first("select total from counters where name = ?", name) ?? 0)),
    transaction: (body) => inTransaction(() => body(side)),
    byteTransaction: (body) => inTransaction(() => body(bytes)),
    passDay: async () => {
      hours += 24
      changes("delete from items where expires <= ?", hours)
    },
    indexFaults: async () => all("select * from pragma_integrity_check where integrity_check != 'ok'").length,
    // These three must change no answer.
    rest: async () => {},
    restart: async () => {},
    restoreAfter: (meanwhile) => meanwhile(),
    [Symbol.dispose]: () => db.close()
  }
  return side
}
