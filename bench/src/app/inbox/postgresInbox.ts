/** The inbox on Postgres, with prepared statements of `pg`. */
import pg from "pg"
import { postgresLogin, type Task } from "../Task.ts"
import { type Inbox, pageSize, type Ticket, tenant } from "./Inbox.ts"

const createSql = `
  create table tickets (
    org text, id integer, status text, priority integer, tags text[], "createdAt" timestamptz, "activeAt" timestamptz,
    subject text, primary key (org, id)
  );
  create index on tickets (org, status, "activeAt");
  create index on tickets (org, status, priority desc, "createdAt");
  create index on tickets (org, "activeAt");
  create index on tickets (org, priority desc, "createdAt");
  create index on tickets using gin (tags)`

const orders = { priority: `priority desc, "createdAt", id`, activity: `"activeAt" desc, id` }

export const postgresInbox = async (task: Task, all: ReadonlyArray<Ticket>): Promise<Inbox> => {
  const client = new pg.Client(postgresLogin(task))
  await client.connect()
  await client.query(createSql)
  await client.query("insert into tickets select * from json_populate_recordset(null::tickets, $1)", [
    JSON.stringify(all)
  ])
  await client.query("vacuum analyze tickets")
  const names = new Map<string, string>()
  const prepared = (text: string, values: Array<unknown>) => ({
    name: names.getOrInsert(text, `s${names.size}`),
    text,
    values
  })
  return {
    page: async ({ by, statuses, tags }) => {
      const values: Array<unknown> = []
      const bound = (value: unknown): string => `$${values.push(value)}`
      let where = `org = ${bound(tenant)}`
      if (statuses !== undefined) where += ` and status in (${statuses.map(bound).join()})`
      if (tags !== undefined) where += ` and tags @> array[${tags.map(bound).join()}]::text[]`
      const select = `select * from tickets where ${where} order by ${orders[by]} limit ${pageSize}`
      const page = await client.query<Ticket>(prepared(select, values))
      const counted = await client.query<{ count: string }>(
        prepared(`select count(*) from tickets where ${where}`, values)
      )
      return { ids: page.rows.map(({ id }) => id), total: Number(counted.rows[0]?.count) }
    },
    close: () => client.end()
  }
}
