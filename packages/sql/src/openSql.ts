/**
 * Read-only SQL on private copies of collections.
 *
 *   query ─▶ build the tables that it names, if they are missing ─▶ wait for the next round
 *   round: take a timestamp ─▶ advance the tables of all waiting queries to exactly that timestamp ─▶ run the queries
 */
import { hold } from "@reefkv/client"
import { isInsideTransaction } from "@reefkv/client/internal"
import { errorIn } from "@reefkv/database/internal"
import type { Database } from "@reefkv/database/internal/api"
import { hostOf } from "@reefkv/database/internal/rows"
import { cellOf, checkDistinct, folded, layoutOf } from "./layout.ts"
import { Mirror } from "./Mirror.ts"
import { type CallFile, openFile } from "./openFile.ts"
import type { Sql, SqlCollection, SqlOptions, SqlStatement, SqlTable } from "./types.ts"

/** There are no views, so a statement reads only tables whose names it contains. A false match only costs time. */
export const mentions = (sql: string, name: string): boolean => /["'`]/.test(name) || folded(sql).includes(folded(name))

export const openSql = (db: Database, given: ReadonlyArray<SqlCollection | SqlTable>, _options?: SqlOptions): Sql => {
  const host = hostOf.get(db.raw)
  if (host === undefined) throw errorIn("openSql", "the first argument must be a database")
  const tables = given.map(layoutOf)
  checkDistinct(
    "sql",
    tables.flatMap(({ layout: { name, search } }) => (search.length > 0 ? [name, `${name}_search`] : name))
  )
  const mirrors = new Map<object, Mirror>()
  let file: CallFile | undefined
  let closed: Error | undefined
  const call: CallFile = (method, ...args) => {
    if (closed) return Promise.reject(closed)
    file ??= openFile()
    return file(method, ...args)
  }

  /** The round that has not taken its timestamp yet. */
  let next: { ts: Promise<bigint>; advances: Map<Mirror, Promise<void>>; uses: Array<Promise<unknown>> } | undefined
  let lastRound: Promise<unknown> = Promise.resolve()
  const inRound = <A>(needed: ReadonlyArray<Mirror>, use: (ts: bigint) => Promise<A>): Promise<A> => {
    if (next === undefined) {
      const uses: Array<Promise<unknown>> = []
      const ts = lastRound.then(() => {
        next = undefined
        return host.store.snapshot().timestamp()
      })
      next = { ts, advances: new Map(), uses }
      lastRound = Promise.allSettled([ts])
        .then(() => Promise.allSettled(uses))
        .then(() => {})
    }
    const { advances, ts, uses } = next
    for (const mirror of needed)
      if (!advances.has(mirror))
        advances.set(
          mirror,
          ts.then((at) => mirror.advance(at))
        )
    const advanced = needed.map((mirror) => advances.get(mirror))
    // After one failure the others must still end, so that a second attempt finds all ended mirrors.
    const result = Promise.allSettled(advanced)
      .then(() => Promise.all(advanced))
      .then(() => ts)
      .then(use)
    uses.push(result)
    return result
  }

  const mirrorOf = (table: (typeof tables)[number]): Mirror => {
    const known = mirrors.get(table)
    if (known !== undefined && known.ended === undefined) return known
    const mirror = new Mirror({ ...table, host, call, onBacklog: (one) => inRound([one], async () => {}) })
    mirrors.set(table, mirror)
    return mirror
  }

  const run = async (statements: ReadonlyArray<SqlStatement>) => {
    host.queries.checkOutside("SQL")
    if (isInsideTransaction()) throw errorIn("sql", "a query cannot be part of a transaction. Read through tx.in")
    const bound = statements.map(({ params = [], sql }) => {
      if (params.includes(undefined)) throw errorIn("sql", "a parameter is undefined. Pass null for NULL")
      return { sql, params: params.map((value) => cellOf(value)) }
    })
    const named = tables.filter(({ layout }) => bound.some(({ sql }) => mentions(sql, layout.name)))
    for (let attempt = 1; ; attempt++) {
      if (closed) throw closed
      const needed = named.map(mirrorOf)
      await Promise.all(needed.map(({ built }) => built))
      try {
        return await inRound(needed, async (timestamp) => ({ results: await call("select", bound), timestamp }))
      } catch (error) {
        if (attempt === 3 || !needed.some(({ ended }) => ended)) throw error
      }
    }
  }

  const batch: Sql["batch"] = (statements) => hold(run(statements))
  const query = async (text: TemplateStringsArray, ...params: ReadonlyArray<unknown>) => {
    if (!Array.isArray(text)) throw errorIn("sql", "write sql`…` without parentheses, so that values are bound")
    const { columns, rows } = (await batch([{ sql: text.join("?"), params }])).results[0]!
    const twice = columns.find((name, i) => columns.indexOf(name) < i)
    if (twice !== undefined) throw errorIn("sql", `the result has two columns named ${twice}. Rename one with AS`)
    return rows.map((row) => Object.fromEntries(columns.map((name, i) => [name, row[i]]))) as Array<never>
  }
  const close = async (): Promise<void> => {
    if (closed) return
    closed = errorIn("sql", "it is closed", "closed")
    host.background.signal.removeEventListener("abort", close)
    for (const mirror of mirrors.values()) mirror.end(closed)
    await hold(Promise.allSettled([file?.("close")]))
  }
  host.background.signal.addEventListener("abort", close)
  return Object.assign(query, {
    batch,
    ready: async () => void (await hold(Promise.all(tables.map((one) => mirrorOf(one).built)))),
    close,
    [Symbol.asyncDispose]: close
  })
}
