/** Checks `sort`, `sum`, `groupBy` and `join` through each way to read. The suites of each kind of deployment call it. */
import { expect } from "bun:test"
import { collection, type Database, unchecked } from "../../packages/reefkv/src/index.ts"

const logs = collection("report logs", { key: [Number], value: unchecked(), index: ["project"] })
const users = collection("report users", { key: [Number], value: unchecked() })

const logOf = (id: number) => ({ id, project: "a", userId: id % 3, minutes: (id * 37) % 101 })
const sort = [{ on: "minutes", reverse: true }, "userId"]

const reportOf = async (q) => {
  const first = await q.in(logs).list({ sort, limit: 3 }).page({ total: true })
  const groups = await q
    .in(logs)
    .by("project", "a")
    .groupBy(({ userId }) => ({ userId }), { sum: ["minutes"], max: { longest: "minutes" } })
  return {
    top: first.rows.map(([, log]) => log),
    next: await q.in(logs).list({ sort, limit: 3, cursor: first.cursor }).values(),
    total: first.total,
    minutes: await q.in(logs).list().sum("minutes"),
    groups: await q.in(users).join(groups, { on: "userId", as: "user" })
  }
}

const expectedOf = (all: Array<ReturnType<typeof logOf>>, names: Array<string>) => {
  const sorted = all.toSorted((a, b) => b.minutes - a.minutes || a.userId - b.userId || a.id - b.id)
  const sumOf = (some) => some.reduce((sum, { minutes }) => sum + minutes, 0)
  const groups = [0, 1, 2].map((userId) => {
    const own = sorted.filter((log) => log.userId === userId)
    const user = names[userId] && { name: names[userId] }
    return { userId, count: own.length, minutes: sumOf(own), longest: own[0].minutes, user }
  })
  return { top: sorted.slice(0, 3), next: sorted.slice(3, 6), total: all.length, minutes: sumOf(all), groups }
}

/** `other` writes while `db` reads. The default `size` is more than one page of a scan. */
export const checkReports = async (db: Database, other: Database, size = 600): Promise<void> => {
  const all = Array.from({ length: size }, (_, id) => logOf(id))
  const names = ["Ada", "Bob"]
  const add = (writer, minutes: number) => {
    const log = { ...logOf(all.length), minutes }
    all.push(log)
    return writer.in(logs).put(log.id, log)
  }
  await db.in(logs).putMany(all.map((log) => [log.id, log]))
  await db.in(users).putMany(names.map((name, id) => [id, { name }]))
  const before = expectedOf(all, names)
  expect(await reportOf(db)).toEqual(before)

  const snapshot = db.snapshot()
  await snapshot.timestamp()
  await add(other, 200)
  expect(await reportOf(snapshot)).toEqual(before)

  const own = await db.transaction(async (tx) => {
    await tx.in(logs).put(1, { ...logOf(1), minutes: 300 })
    await tx.in(users).put(2, { name: "Eve" })
    return reportOf(tx)
  })
  all[1].minutes = 300
  names.push("Eve")
  expect(own).toEqual(expectedOf(all, names))

  // The new row is not among the first ones, but it changes the range that the transaction has read.
  const [reached, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  let runs = 0
  const serializable = db.transaction(
    async (tx) => {
      await tx.in(logs).list({ sort, limit: 1 }).keys()
      if (++runs === 1) {
        reached.resolve()
        await written.promise
      }
      await tx.in(users).put(9, { name: "Max" })
      return runs === 1 ? undefined : reportOf(tx)
    },
    { isolation: "serializable" }
  )
  await reached.promise
  await add(other, 1)
  written.resolve()
  expect(await serializable).toEqual(expectedOf(all, names))

  const results = db.live(reportOf)[Symbol.asyncIterator]()
  try {
    expect((await results.next()).value).toEqual(expectedOf(all, names))
    await add(other, 2)
    expect((await results.next()).value).toEqual(expectedOf(all, names))
    names[0] = "Adele"
    await other.in(users).put(0, { name: names[0] })
    expect((await results.next()).value).toEqual(expectedOf(all, names))
  } finally {
    await results.return()
  }
}
