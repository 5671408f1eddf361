/** Programs of one collection: each call of its tables, alone and in transactions, with snapshots, watches and live queries. */
import type { Library } from "../schemas/libraries.ts"
import { indexPathOf, Model } from "../schemas/Model.ts"
import type { Program } from "../side/Program.ts"
import { pause } from "../side/virtualClock.ts"
import { brief, isRealTime, timeoutMs } from "../side/way.ts"
import { firstWrite } from "../Trace.ts"
import { type Calls, idCount, idOf, reads, type Subject, writes } from "./tableCalls.ts"

export const ignoreError = (): void => {}

const transactionOptions = (p: Program) =>
  p.some({
    isolation: p.rng.pick(["serializable", "snapshot"]),
    attempts: 3,
    timeoutMs,
    signal: p.mistake(0.1) ? AbortSignal.abort() : new AbortController().signal
  })

/** Returns what `source` yields while `work` runs, and shortly after. */
export const followed = async (source: (signal: AbortSignal) => AsyncIterable<unknown>, work: () => unknown) => {
  const stop = new AbortController()
  const iterable = source(stop.signal)
  const items = Array.fromAsync(iterable).catch((error) => error)
  await iterable.ready
  await pause(500)
  await work()
  await pause(500)
  stop.abort()
  return items
}

const itemsUntil = async (source: AsyncIterable<unknown>, isLast: (item) => boolean): Promise<Array<unknown>> => {
  const items: Array<unknown> = []
  for await (const item of source) {
    items.push(item)
    if (isLast(item)) break
  }
  return items
}

const define = (p: Program, model: Model) => {
  const paths = model.further.map(indexPathOf).filter((path) => path !== null && p.rng.chance(0.6))
  const indexes = ["team", ["team", "name"], ...paths]
  const folding = (on) => (Array.isArray(on) ? { ignoreCaseIn: on } : { ignoreCase: true })
  const withOptions = (on) => (p.rng.chance(0.25) ? { on, ...p.some({ ...folding(on), nulls: true }, 0.5) } : on)
  const onWrite = (row, stored) => ({ ...row, revision: (stored?.revision ?? 0) + 1 })
  const options = {
    key: [Number],
    ...(!p.mistake(0.3) && { keyFields: ["id"], ...p.some({ generate: "serial" }, 0.5) }),
    ...p.some({ groupCommit: true, onWrite }, 0.25),
    // Without an index, a `put` does not read the row that it replaces.
    ...(!p.mistake(0.1) && { index: indexes.map(withOptions), unique: [withOptions("name")] })
  }
  if (options.generate !== undefined) p.traits.add("serial")
  const { collection, unchecked } = p.reefkv
  const value = model.schema()
  return {
    subject: { model, indexes: [...indexes, "name"], unique: "name" },
    users: collection("users", { ...options, value }),
    // It stands for a newer version of the program, which stores fields that are unknown to the other.
    newer: collection("users", { key: [Number], value: unchecked() }),
    copies: collection("copies", { key: [Number], value })
  }
}

/** Steps that combine several calls, or use those that only a database has. */
const stepsOf = (p: Program, subject: Subject, { copies, users }) => {
  const { db } = p
  const { model } = subject
  const [reading, writing] = [reads(p, subject), writes(p, subject)]
  const copyOptions = () => p.some({ from: 0, to: 3, prefix: [], overwrite: true }, 0.5)
  const someWrites = async (table, count = 3) => {
    for (let done = 0; done < count; done++)
      await Promise.try(p.rng.pick(Object.values(writing)), table).catch(ignoreError)
  }
  return {
    load: () => {
      const rows = [0, 1, idCount + 2].map((id) => (users.keyFields ? model.input(id) : [id, model.input(id)]))
      const options = p.some(
        { fresh: true, ttl: "1h", onProgress: () => {}, signal: new AbortController().signal },
        0.5
      )
      return db.in(users).load(rows, { ...options, overwrite: !p.mistake(0.3) })
    },
    "createMany with a bad input": () => db.in(users).createMany([model.validInput(50), { id: "51" }]),
    deleteExpired: async () => {
      await db
        .in(users)
        .put(3, model.input(3), { ttl: brief("100ms") })
        .catch(ignoreError)
      await pause(200)
      return db.deleteExpired(users)
    },
    copyFrom: () => db.in(copies).copyFrom(db.in(users), copyOptions()),
    "transaction: copyFrom": () => db.transaction((tx) => tx.in(copies).copyFrom(tx.in(users), { overwrite: true })),
    "put into another collection": async () => {
      const row = await db.in(users).get(0)
      await db.in(copies).put(0, p.rng.chance(0.5) ? row : { ...row })
    },
    "transaction: several calls": () =>
      db.transaction(async (tx) => {
        await someWrites(tx.in(users))
        await p.rng.pick(Object.values(reading))(tx.in(users))
        if (p.mistake(0.3)) throw new Error("rolled back")
        return [await tx.timestamp(), tx.signal.aborted]
      }, transactionOptions(p)),
    "transaction: calls that are not awaited": () =>
      db.transaction((tx) => {
        const table = tx.in(users)
        table.put(0, model.input(0)).catch(ignoreError)
        table.patch(0, model.fields()).catch(ignoreError)
        return table.get(0)
      }),
    // The call only reads, so the rows of later steps are the same whether the transaction commits or not.
    "transaction: returns before its call ends": () =>
      db.transaction((tx) => void tx.in(users).count().catch(ignoreError)),
    "transaction: used after its end": async () => {
      const table = await db.transaction((tx) => {
        const own = tx.in(users)
        return () => own
      })
      await table().put(0, model.input(0)).catch(ignoreError)
    },
    "writes that are not awaited": () => {
      const table = db.in(users)
      return Promise.allSettled([
        table.put(1, model.input(1)),
        table.patch(1, model.fields()),
        table.patch(1, { team: 2 })
      ])
    },
    "snapshot: before writes": async () => {
      const snapshot = db.snapshot(p.some({ fromReplicas: true, timeoutMs }, 0.5))
      const timestamp = await snapshot.timestamp()
      await someWrites(db.in(users))
      await snapshot.in(users).list().toArray()
      await db.snapshot({ timestamp }).in(users).list().toArray()
    },
    watch: async () => {
      const since = await db.snapshot().timestamp()
      await someWrites(db.in(users), 1)
      const options = p.some({ since, prefix: [] }, 0.5)
      return followed(
        (signal) => db.in(users).watch({ ...options, signal }),
        () => someWrites(db.in(users))
      )
    },
    live: () => {
      const query = (snapshot) => snapshot.in(users).listBy("team", { limit: 3 }).toArray()
      // How often a query runs is not promised, so its calls are not compared.
      return followed(
        (signal) => db.live(p.unrecorded(query), { signal }),
        () => someWrites(db.in(users), 1)
      )
    },
    ...(isRealTime && {
      "watch and live, until a last write": async () => {
        const lastId = 1_000
        const watch = db.in(users).watch({ since: await db.snapshot().timestamp() })
        const live = db.live(p.unrecorded((snapshot) => snapshot.in(users).list().toArray()))
        const ends = Promise.all([
          itemsUntil(watch, ({ key }) => key[0] === lastId),
          itemsUntil(live, (rows) => rows.some(([key]) => key[0] === lastId))
        ])
        await someWrites(db.in(users))
        await db.in(users).put(lastId, { ...model.validInput(lastId), name: "last" })
        const [changes, results] = await ends
        return [changes, results.at(-1)]
      }
    }),
    checkIndexes: () => db.checkIndexes(users, p.some({ repair: true }, 0.5)),
    "time passes": () => pause(4_000)
  }
}

/** A step for each call on the table of the database, of a transaction, and for reads of a snapshot. */
const inEachPlace = (p: Program, users, calls: Calls, areReads: boolean) => {
  const { db } = p
  const steps = {}
  for (const [name, call] of Object.entries(calls)) {
    steps[name] = () => call(db.in(users))
    steps[`transaction: ${name}`] = () => db.transaction((tx) => call(tx.in(users)), transactionOptions(p))
    if (areReads) steps[`snapshot: ${name}`] = () => call(db.snapshot().in(users))
  }
  return steps
}

/** Every program replaces a row with each combination of an unknown field in the row and an undeclared one in the input. */
const overUnknownFields = async (p: Program, model: Model, { newer, users }) => {
  for (const unknown of [{ plan: "paid" }, { note: "stored" }]) {
    for (const undeclared of [{ note: "n2" }, { extra: 5 }]) {
      await p.step("a newer version replaces a row", async () => {
        const input = { ...model.validInput(0), name: "first" }
        await p.db.in(users).put(0, input, { fresh: true })
        await p.db.in(newer).update(0, (row) => ({ ...row, ...unknown }))
      })
      await p.step("put over unknown fields", () => p.db.in(users).put(0, { ...model.validInput(0), ...undeclared }))
    }
  }
}

/** Keys of other types than a number, and generated ones. */
const otherKeys = async (p: Program) => {
  const { collection, unchecked } = p.reefkv
  const [types, ...keys] = p.rng.pick([
    [
      [String, BigInt],
      ["a", 1n],
      ["ab", -1n],
      ["b", 0n]
    ],
    [
      [String, Boolean, Uint8Array],
      ["a", true, new Uint8Array([0])],
      ["a", false, new Uint8Array()]
    ]
  ])
  const table = p.db.in(collection("pairs", { key: types, value: unchecked() }))
  await table.putMany(keys.map((key, at) => [key, at]))
  await table.list({ startsWith: "a" }).toArray()
  await table.list({ prefix: ["a"], reverse: true }).keys()
  const options = { key: [String], keyFields: ["id"], generate: "uuidv7", value: unchecked() }
  await p.db.in(collection("notes", options)).create({ text: "a" })
}

export const rows = async (p: Program, library: Library): Promise<void> => {
  await p.open(p.some({ isolation: "snapshot" }, 0.2))
  const model = Model.random(p, library)
  let defined: ReturnType<typeof define> | undefined
  await p.step(firstWrite, () => {
    defined = define(p, model)
    return p.db.in(defined.users).put(0, model.validInput(0))
  })
  if (defined === undefined) return
  const { newer, subject, users } = defined
  if (isRealTime) await p.step("indexed", () => p.db.indexed(users))
  const refill = async () => {
    for (let id = 0; id < idCount; id++) await p.db.in(users).put(id, model.input(id)).catch(ignoreError)
  }
  const writeAsNewer = async () => {
    const addUnknown = (row) => ({
      ...row,
      ...p.some({ note: "stored", extra: { deep: [1] }, plan: "paid" }, 0.6),
      ...(row.nested && { nested: { ...row.nested, fax: 1 } }),
      ...(Array.isArray(row.lines) && { lines: row.lines.map((line) => ({ ...line, gift: true })) })
    })
    for (let count = 0; count < 2; count++) await p.db.in(newer).update(idOf(p), addUnknown)
  }
  const steps = p.rng.shuffle([
    ...p.draw(
      {
        ...p.withoutTimed(stepsOf(p, subject, defined), ["watch", "live", "time passes"]),
        "other keys": () => otherKeys(p)
      },
      0.3
    ),
    ...p.draw(inEachPlace(p, users, reads(p, subject), true), 0.15),
    ...p.draw(inEachPlace(p, users, writes(p, subject), false), 0.5)
  ])
  for (const [at, [name, body]] of steps.entries()) {
    if (at % 12 === 0) await p.step("fill", refill)
    // A comparison ends when the stored rows differ, as they can after a write over unknown fields. So those come late.
    if (at % 6 === 0 && p.number > 0 && at >= steps.length / 2)
      await p.step("a newer version adds fields", writeAsNewer)
    await p.step(name, body)
  }
  await p.step("a sorted list", () =>
    p.db
      .in(users)
      .list({ sort: ["team", "name"] })
      .keys()
  )
  await overUnknownFields(p, model, defined)
}
