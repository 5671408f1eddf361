/**
 * Pauses or kills a schema change after one of its transactions. Meanwhile all programs write colliding values, renew
 * TTLs, and hold transactions open. The oracle checks in each program that can still read:
 *
 * - No two rows have the same unique value.
 * - A search finds the same rows as a scan, also inside a transaction that has written.
 * - A transaction without a rival commits.
 * - The change finishes when it is repeated.
 */
import { CollectionError, type Database } from "../../../packages/reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"
import type { Deploy, Program } from "./deploys.ts"
import { previousIn } from "./previous.ts"

export interface Case {
  readonly deploy: Deploy
  /** The number of transactions after which the change stands still. */
  readonly step: number
  readonly accident: "pause" | "kill"
  readonly seed: number
}

const leaseMs = 100
/** Longer than the lock of a schema change lives. */
const lockMs = 11_000
/** The rows 0 to 3 exist at the start. Row 3 has a TTL. */
const firstRows = 4
const numbers = 2 * firstRows
const expiring = firstRows - 1

const randomOf = (seed: number) => {
  let state = seed
  return (below: number): number => {
    state = (Math.imul(state ^ (state >>> 15), 0x2c1b3c6d) + 0x9e3779b9) >>> 0
    return (state >>> 8) % below
  }
}

/** Resolves with the error of the change, if it has one. */
const outcomeOf = (change: Deploy["change"], db: Database) =>
  change(db).then(
    () => undefined,
    (error) => error
  )

/** A process that stands still after its transaction number `step`. `before` runs ahead of each transaction. */
const stoppable = (world: VirtualStore, step: number, before: (isEarly: boolean) => unknown) => {
  const [stopped, resumed] = [Promise.withResolvers<true>(), Promise.withResolvers<boolean>()]
  let count = 0
  const gate = async () => {
    if (count >= step && !(await resumed.promise)) throw new Error("killed")
  }
  const transaction = async (...args) => {
    await gate()
    await before(count < step)
    const result = await world.store.transaction(...args)
    if (++count === step) stopped.resolve(true)
    await gate()
    return result
  }
  return { db: world.process({ leaseMs }, { transaction }), stopped: stopped.promise, end: resumed.resolve }
}

/** Returns the violations, and whether the change had as many transactions as `step`. */
export const runCase = async ({ accident, deploy, seed, step }: Case) => {
  await using world = await virtualStore()
  const { pause } = world.clock
  const random = randomOf(seed * 1_000 + step)
  const faults = new Set<string>()
  await using previous = deploy.programs.some((one) => one.isPrevious) ? await previousIn(world) : undefined
  const start = (program: Program) =>
    program.isPrevious
      ? { ...program, db: previous.process(leaseMs), definition: program.define(previous.library) }
      : { ...program, db: world.process({ leaseMs }), definition: program.define() }
  const running = deploy.programs.map(start)
  type Running = (typeof running)[number]
  const anyProgram = () => running[random(running.length)]
  /** Being locked out and being refused a value are the two correct ways for a call to fail. */
  const attempt = (call: Promise<unknown>) =>
    call.catch((error): undefined => {
      // The previous release stops at the guard of a conversion with an error that quotes it.
      if (error.message.includes("reefkv_refuses_writes")) return
      if (!(error instanceof CollectionError && ["taken", "other-shape"].includes(error.reason)))
        faults.add(`failed call: ${error.reason ?? error}`)
    })

  const compare = async (table, { searched, unique }: Running, where: string): Promise<Array<string>> => {
    const rows = await table.list().toArray()
    const found: Array<string> = []
    const valuesOf = (field: string) => new Set(rows.map(([, row]) => row[field]))
    for (const field of unique) if (valuesOf(field).size < rows.length) found.push(`duplicate ${field}`)
    for (const field of searched) {
      const pairs = (all) => `${all.map(([[id], row]) => `${id}=${row[field]}`).sort()}`
      const hits = await Promise.all([...valuesOf(field)].map((value) => table.by(field, value).toArray()))
      if (pairs(hits.flat()) !== pairs(rows)) found.push(`wrong search by ${field} ${where}`)
    }
    return found
  }
  const check = async () => {
    for (const one of running) {
      const comparing = compare(one.db.snapshot().in(one.definition), one, "in a snapshot")
      for (const fault of (await attempt(comparing)) ?? []) faults.add(fault)
    }
  }

  let lastKey = 100
  /** Two programs write the same numbers, at once or in turn. Then a row leaves, so that values stay available. */
  const collide = async () => {
    const a = random(numbers)
    const b = random(2) === 0 ? a : random(numbers)
    const write = (one: Running) => attempt(one.db.in(one.definition).insert(++lastKey, one.row(a, b)))
    const pair = [anyProgram(), anyProgram()]
    if (random(2) === 0) await Promise.all(pair.map(write))
    else for (const one of pair) await write(one)
    await check()
    const { db, definition } = anyProgram()
    await attempt(db.in(definition).deleteMany([[lastKey - random(4)], [lastKey - random(4)]]))
    if (random(4) === 0) await attempt(db.in(definition).update(random(expiring), (row) => row))
  }

  /** Tries a value of the first rows in both fields. Those rows are the last to keep the old form. */
  const probe = async () => {
    const [one, key, value] = [running.at(-1), ++lastKey, random(2) * firstRows + random(expiring)]
    const table = one.db.in(one.definition)
    await attempt(table.insert(key, one.row(value, value)))
    for (const fault of (await attempt(compare(table, { ...one, searched: [] }, ""))) ?? []) faults.add(fault)
    await attempt(table.delete(key))
  }

  /** Begins a transaction, and returns the function that lets it write and commit. */
  const hold = async (one: Running, renews: boolean) => {
    const [begun, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const [key, row] = [++lastKey, one.row(random(numbers), random(numbers))]
    const body = async (tx) => {
      const table = tx.in(one.definition)
      await table.get(expiring)
      begun.resolve()
      await released.promise
      if (renews) return table.expire(expiring, "1h").then(() => [])
      await table.put(key, row)
      // The snapshot can still show a row that has expired since, and whose value is rightly free.
      return compare(table, { ...one, unique: [] }, "after an own write")
    }
    const done = attempt(one.db.transaction(body, { timeoutMs: 500_000 }))
    await Promise.race([begun.promise, done])
    return async () => {
      released.resolve()
      for (const fault of (await done) ?? []) faults.add(fault)
      await check()
    }
  }

  /** Replaces an expired row and counts, while no other transaction writes. */
  const replaceAndCount = async ({ db, definition, row }: Running) => {
    await db.in(definition).put(50, row(50, 50), { ttl: "1ms" })
    await pause(2)
    const body = async (tx) => {
      await tx.in(definition).insert(50, row(50, 50))
      await tx.in(definition).count()
    }
    await db.transaction(body, { isolation: "serializable", attempts: 3 })
  }

  const [oldest] = running
  const firstRow = oldest.row
  // The order of the values differs from that of the keys, so that a rewrite in either direction meets its neighbours.
  for (const [key, a] of [1, 0, 2].entries())
    await oldest.db.in(oldest.definition).put(key, firstRow(a, firstRows + key))
  await oldest.db.in(oldest.definition).put(expiring, firstRow(expiring, expiring))
  const refusal = deploy.prepare && (await outcomeOf(deploy.prepare, world.process({ leaseMs })))
  if (refusal !== undefined) return { faults: [`preparation: ${refusal.reason ?? refusal}`], isReached: false }
  // The first deletion of expired rows is over, and the next is at least 15 s away.
  await pause(1_000)
  const newest = running.at(-1)
  // One of the two programs can be locked out.
  for (const one of random(2) === 0 ? [newest, oldest] : [oldest, newest])
    if (
      await attempt(
        one.db
          .in(one.definition)
          .expire(expiring, "50ms")
          .then(() => true)
      )
    )
      break
  const held = [await hold(newest, true)]
  for (const one of running) held.push(await hold(one, false))
  const releaseSome = async () => {
    if (held.length > 0 && random(3) === 0) await held.splice(random(held.length), 1)[0]()
  }
  const round = async () => {
    for (let i = 0; i < 3; i++) await collide()
    await releaseSome()
  }

  // One program reads the shape just before each step, so that it relies on the old shape for as long as it may.
  const lagging = anyProgram()
  const readShape = () => attempt(lagging.db.in(lagging.definition).delete(-1))
  const operator = stoppable(world, step, (isEarly) => (isEarly ? readShape() : probe()))
  const changing = outcomeOf(deploy.change, operator.db)
  const isReached = await Promise.race([operator.stopped, changing.then(() => false)])
  if (accident === "kill") operator.end(false)
  await round()
  held.push(await hold(anyProgram(), false))
  await pause([leaseMs / 2, 3 * leaseMs, lockMs][random(3)])
  await round()

  const rival = deploy.rival && stoppable(world, 1 + random(16), (isEarly) => isEarly || probe())
  const rivalling = rival && outcomeOf(deploy.rival, rival.db)
  if (rival) await Promise.race([rival.stopped, rivalling, pause(2 * lockMs)])
  operator.end(true)
  let isOver = false
  void changing.then(() => (isOver = true))
  for (let i = 0; i < 8 && !isOver; i++) await pause(leaseMs).then(collide)
  if (rival) {
    await pause(leaseMs).then(round)
    rival.end(true)
  }
  // An interrupted call may fail, for example because it has lost its lock, but never at a duplicate.
  for (const error of [await changing, await rivalling]) if (error?.reason === "taken") faults.add("change: taken")
  const error = await outcomeOf(deploy.rival ?? deploy.change, world.process({ leaseMs }))
  if (error !== undefined) faults.add(`repeated change: ${error.reason ?? error}`)
  for (const release of held) await release()
  await round()
  await attempt(replaceAndCount(newest))
  if ((await newest.db.checkIndexes(newest.definition)).faults > 0) faults.add("checkIndexes finds faults")
  return { faults: [...faults], isReached }
}

/** Interrupts the change at every `stride`th step. Returns the number of cases, and a line for each violation. */
export const sweep = async (deploy: Deploy, seed: number, stride = 1) => {
  const faults: Array<string> = []
  let cases = 0
  for (const [offset, accident] of (["pause", "kill"] as const).entries()) {
    for (let step = 1 + ((seed + offset) % stride), isReached = true; isReached; step += stride) {
      const result = await runCase({ deploy, step, accident, seed: 2 * seed + offset })
      faults.push(...result.faults.map((fault) => `${accident} at ${step}, seed ${seed}: ${fault}`))
      isReached = result.isReached
      cases += 1
    }
  }
  return { cases, faults }
}
