import { postgresLogin, type Task } from "../Task.ts"
import { type Mail, mailSchema, type OpenQueue } from "./JobQueue.ts"
import { requirePeer } from "./requirePeer.ts"

interface WorkOptions {
  readonly batchSize: number
  readonly burstWhenBatchFull: boolean
  readonly pollingIntervalSeconds: number
  readonly notifyPollingIntervalSeconds: number
}

interface PgBossModule {
  readonly PgBoss: new (
    options: ReturnType<typeof postgresLogin> & { useListenNotify: boolean }
  ) => {
    start(): Promise<unknown>
    createQueue(name: string, options: { notify: boolean }): Promise<void>
    send(name: string, data: Mail): Promise<unknown>
    insert(name: string, jobs: ReadonlyArray<{ data: Mail }>): Promise<unknown>
    work(name: string, options: WorkOptions, handle: (jobs: Array<{ data: Mail }>) => Promise<void>): Promise<unknown>
    offWork(name: string): Promise<void>
    getDb(): { executeSql(text: string, values: Array<string>): Promise<{ rows: Array<{ count: number }> }> }
  }
}

/** pg-boss's own counts are up to a minute old. All jobs of the counted queue wait, so there is one state. */
const countsSql = "select count(*)::int from pgboss.job where name = $1 group by state"

/** pg-boss pauses between two fetches, unless the first got a full batch of two or more. 0.5 s is its shortest pause. */
const workOptions = (concurrency: number): WorkOptions => ({
  batchSize: Math.max(2, concurrency),
  burstWhenBatchFull: true,
  pollingIntervalSeconds: 0.5,
  notifyPollingIntervalSeconds: 0.5
})

export const pgBossQueues = async (task: Task): Promise<OpenQueue> => {
  const { PgBoss } = requirePeer(task, "pg-boss") as PgBossModule
  const boss = new PgBoss({ ...postgresLogin(task), useListenNotify: true })
  await boss.start()
  return async (name) => {
    await boss.createQueue(name, { notify: true })
    return {
      send: (mail) => boss.send(name, mailSchema.parse(mail)),
      sendMany: (mails) =>
        boss.insert(
          name,
          mails.map((mail) => ({ data: mailSchema.parse(mail) }))
        ),
      waiting: async () => (await boss.getDb().executeSql(countsSql, [name])).rows[0]?.count ?? 0,
      consume: async (concurrency, handle) => {
        await boss.work(name, workOptions(concurrency), async (jobs) => {
          for (const { data } of jobs) handle(data)
        })
        return () => boss.offWork(name)
      }
    }
  }
}
