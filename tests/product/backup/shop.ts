/** The application of the tests of continuous backups. Each function prints its result as a line of JSON. */
import { collection, unchecked } from "../../../packages/reefkv/src/index.ts"

export const orders = collection("orders", { key: [Number], value: unchecked<{ atMs: number }>() })

const pollMs = 20
const say = (value) => console.log(JSON.stringify(value))

/** One transaction stores an order and counts it, so a restore must have the orders from 1 to the counter. */
export const order = (db) =>
  db.transaction(async (tx) => {
    const number = Number(await tx.add(["orders"], 1n))
    await tx.in(orders).put([number], { atMs: Date.now() })
    return number
  })

export const look = async (db) => {
  const all = await db.in(orders).list().toArray()
  const [[newest], { atMs }] = all.at(-1) ?? [[0], { atMs: 0 }]
  return { rows: all.length, newest, counter: Number(await db.total(["orders"])), atMs }
}

export const steps = {
  load: async (db) => {
    for (;;) {
      const acknowledged = await order(db)
      if (acknowledged % 10 === 0) say({ acknowledged })
    }
  },
  mistake: async (db) => {
    const found = await look(db)
    // A restored database may continue its archive after a gap, which lasts until its new base is complete.
    while ((await db.backupStatus())?.state !== "following") await Bun.sleep(pollMs)
    const before = new Date()
    // The mistake must have a later millisecond, also by the database's clock.
    while (Date.now() - before.getTime() < 20) await db.total(["orders"])
    await db.in(orders).clear()
    await order(db)
    say({ found, before, after: await look(db) })
  },
  look: async (db) => say(await look(db))
}
