/** The application's consumers. */
export const plannedFailure = "the line is busy"
export const faxAttempts = 2

const options = { retry: "10ms", lease: "3s" }
const total = ({ delayed, running, waiting }) => delayed + running + waiting

/** The result and the end of the job are one transaction, so it must be counted exactly once. */
const finish = (db, table, key: number, { done }) =>
  db.transaction(async (tx) => {
    await tx.in(table).put([key], ((await tx.in(table).get(key)) ?? 0) + 1)
    await done(tx)
  })

export const countOpen = async (db, queue) => total(await db.in(queue).counts())

export const jobCalls = {
  consume: async (app) => {
    const { db, faxes, mails, occurrences, results, ticks } = app
    const sendMail = async (job) => {
      if (job.attempt <= job.value.failures) throw new Error(plannedFailure)
      await finish(db, results, job.value.stamp, job)
    }
    await db.in(ticks).repeat("each second", {}, { cron: "* * * * * *", timeZone: "Asia/Kathmandu" })
    app.consumers ??= [
      db.in(mails).consume(sendMail, { ...options, concurrency: 3 }),
      db.in(faxes).consume(() => Promise.reject(new Error(plannedFailure)), { ...options, attempts: faxAttempts }),
      db.in(ticks).consume((job) => finish(db, occurrences, job.occurrence.at.getTime(), job), options)
    ]
  },
  /** With one attempt for each message, the others would be lost if the death of the process counted against them. */
  consumeImports: (app) => {
    const { db, imports, results } = app
    const run = (job) =>
      job.value.isPoison ? process.kill(process.pid, "SIGKILL") : finish(db, results, job.value.stamp, job)
    app.consumers = [db.in(imports).consume(run, { ...options, attempts: 1, concurrency: 4 })]
  },
  stopRepeating: ({ db, ticks }) => db.in(ticks).stopRepeating("each second"),
  stopConsuming: async (app) => {
    await Promise.all(app.consumers.map((consumer) => consumer.stop()))
    app.consumers = undefined
  },
  countOpen: async (app, { queues }) =>
    (await Promise.all(queues.map((name) => countOpen(app.db, app[name])))).reduce((a, b) => a + b),
  occurrences: ({ db, occurrences }) => db.in(occurrences).list().toArray(),
  clearOccurrences: ({ db, occurrences }) => db.in(occurrences).clear(),
  /** `action` is `resend` or `discard`. */
  handleDead: async ({ db, faxes }, { action, stamp }) => {
    const letters = await Array.fromAsync(db.in(faxes).dead())
    return db.in(faxes)[action](letters.find(({ value }) => value.stamp === stamp).id)
  }
}
