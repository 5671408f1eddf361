/** The database of both versions, and their job, which runs each second. */
import { open, queue, unchecked } from "reefkv"

const ticks = queue("ticks", { value: unchecked() })

export const database = () => {
  globalThis.database ??= open(process.env.DATA_DIR)
  return globalThis.database
}

let consumer

export const start = async () => {
  const db = await database()
  await db.in(ticks).repeat("each second", null, { cron: "* * * * * *" })
  consumer = db.in(ticks).consume(async (job) => {
    const second = job.occurrence.at.getTime() / 1_000
    console.log(`occurrence ${second}`)
    await db.transaction(async (tx) => {
      await tx.add(["runs", second], 1n)
      await job.done(tx)
    })
  })
}

/** The test removes a server from the load before it stops it, so there is nothing to drain. */
export const drainOnSignal = (then) => process.once("SIGTERM", then)

export const stop = async () => {
  await consumer.stop()
  await (await database()).close()
}
