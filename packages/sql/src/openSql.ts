import { hold } from "@reefkv/client"
import { checkOptions } from "@reefkv/client/internal"
import type { Database } from "@reefkv/database/internal/api"
import { withCaller } from "@reefkv/database/internal/rows"
import { type Call, Calls, checkTimeout } from "./Calls.ts"
import { checkCaller, findHost } from "./host.ts"
import { layoutsOf } from "./layout.ts"
import { mentions, mentionsSchema } from "./names.ts"
import { Replica } from "./Replica.ts"
import { boundStatementsOf, objectsOf, statementOfTemplate } from "./statements.ts"
import type { Sql, SqlCollection, SqlOptions, SqlTable } from "./types.ts"

/**
 * Returns a template function that runs read-only SQL on a private SQLite copy of these collections. The first query
 * that names a table builds it. A query takes a timestamp after it is called. Each table that it reads holds exactly
 * the rows that `list` returns at that timestamp, or else the query fails.
 */
export const openSql = (
  db: Database,
  tables: ReadonlyArray<SqlCollection | SqlTable>,
  options: SqlOptions = {}
): Sql => {
  const host = findHost(db)
  const all = layoutsOf(tables)
  checkOptions("openSql", options, ["timeoutMs"])
  checkTimeout("openSql", options.timeoutMs)
  const { timeoutMs = host.timeoutMs } = options
  const calls = new Calls(host.background.clock)
  const replica = new Replica(host, all, calls)

  const batch: Sql["batch"] = async (statements, callOptions) => {
    checkCaller(host)
    const bound = boundStatementsOf(statements)
    const named = all.filter(({ layout }) => bound.some(({ sql }) => mentions(sql, layout.name) || mentionsSchema(sql)))
    const select = (call: Call): ReturnType<Sql["batch"]> =>
      replica.read(named, call, async (thread, timestamp) => ({ results: await thread.select(bound, call), timestamp }))
    return await withCaller(calls.run(select, callOptions, timeoutMs))
  }

  const query = async <Row>(text: TemplateStringsArray, ...params: ReadonlyArray<unknown>): Promise<Array<Row>> => {
    const { results } = await batch([statementOfTemplate(text, params)])
    return objectsOf(results[0]!) as Array<Row>
  }

  const ready: Sql["ready"] = async (callOptions) => {
    checkCaller(host)
    await withCaller(calls.run((call) => replica.read(all, call, async () => {}), callOptions))
  }

  const { signal } = host.background
  const onDatabaseClosed = (): void => host.background.run(() => replica.close("the database"))
  if (signal.aborted) onDatabaseClosed()
  else signal.addEventListener("abort", onDatabaseClosed)
  const close = (): Promise<void> => {
    signal.removeEventListener("abort", onDatabaseClosed)
    return hold(replica.close("the copy"))
  }

  return Object.assign(query, { batch, ready, close, [Symbol.asyncDispose]: close })
}
