/**
 * A database with a continuous backup, indexes on paths, and ids and schedules of a queue. The rules of sample.ts hold here too. The
 * first release that can write it is 8d504068.
 */
/** Made up for this sample. */
export const archiveKey = "5a".repeat(32)

export const continuousDefinitions = ({ collection, queue, unchecked }) => ({
  orders: collection("orders", { key: [Number], value: unchecked(), unique: ["buyer.mail"], index: ["buyer.city"] }),
  reminders: queue("reminders", { value: unchecked() })
})

export const orders = Array.from({ length: 30 }, (_, id) => [
  [id],
  { buyer: { mail: `${id}@example.org`, city: ["Lima", "Oslo", "Pune"][id % 3] } }
])

/** Ten orders are in the base, and the others in the log. Returns a time at which the database had the first twenty. */
export const writeContinuous = async (reefkv, directory: string, backup: object): Promise<Date> => {
  const defined = continuousDefinitions(reefkv)
  {
    await using db = await reefkv.open(directory)
    await db.in(defined.orders).putMany(orders.slice(0, 10))
    await db.raw.put("token", "raw")
  }
  await using db = await reefkv.open(directory, { backup })
  while ((await db.backupStatus()).state !== "following") await Bun.sleep(20)
  await db.in(defined.orders).putMany(orders.slice(10, 20))
  await Bun.sleep(1_000)
  const between = new Date()
  await Bun.sleep(1_000)
  await db.in(defined.orders).putMany(orders.slice(20))
  await db.in(defined.orders).delete(0)
  await db.in(defined.reminders).send("cart", { id: "cart-7", delay: "36500d" })
  await db.in(defined.reminders).repeat("morning", "report", { cron: "30 6 * * *", timeZone: "Asia/Tokyo" })
  return between
}
