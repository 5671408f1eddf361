/** Each commit path checks the references again, with either isolation. */

import { afterEach, beforeEach, expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { isOnTikv, notOnTikv } from "../../../../../tests/product/tikv/target.ts"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { define, outcome, teams, users, usersWith } from "./teams.ts"

let world: Awaited<ReturnType<typeof virtualStore>>
let db: ReturnType<typeof world.process>
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  await db.in(teams).putMany([1, 2, 3].map((id) => [id, {}]))
})
afterEach(() => world.close())

const texts = define("texts", { key: [String] })
const serials = define("serials", { keyFields: ["id"], generate: "serial" })

/** What else a transaction does, to take another commit path. `isLast` is false in a run that is meant to lose. */
const paths = {
  small: () => {},
  large: (tx) => tx.in(texts).putMany([..."0123456789"].map((digit) => [digit.repeat(500), 1])),
  locking: (tx) => tx.in(serials).create({}),
  rerun: async (tx, rival, isLast) => {
    await tx.in(texts).put("hot", "own")
    if (!isLast) await rival(() => world.process().in(texts).put("hot", "other"))
  }
}

/** Commits `second` between the end of `first` and its commit. */
const race = async (isolation: string, path: string, first, second) => {
  const rival = process.getBuiltinModule("node:async_hooks").AsyncLocalStorage.snapshot()
  let runs = path === "rerun" ? -1 : 0
  const body = async (tx) => {
    runs += 1
    await first(tx)
    await paths[path](tx, rival, runs > 0)
    if (runs === 1) await rival(() => second(db))
  }
  return [await outcome(db.transaction(body, { isolation })), runs]
}

test.each(["snapshot", "serializable"].flatMap((isolation) => Object.keys(paths).map((path) => [isolation, path])))(
  "%s, %s: the later of two rivals is refused, and a patch of the parent is no conflict",
  async (isolation, path) => {
    await db.indexed(users)
    const add = (team) => (from) => from.in(users).insert(team, { team })
    const remove = (team) => (from) => from.in(teams).delete(team)
    expect(await race(isolation, path, add(1), remove(1))).toEqual(["missing-parent", 2])
    expect(await race(isolation, path, remove(2), add(2))).toEqual(["has-children", 2])
    expect(await race(isolation, path, add(3), () => db.in(teams).patch(3, { n: 1 }))).toEqual(["ok", 1])
  }
)

test("a serializable transaction that reads the parent afterwards depends on its value", async () => {
  const first = (tx) => Promise.all([tx.in(users).put(1, { team: 1 }), tx.in(teams).get(1)])
  expect(await race("serializable", "small", first, () => db.in(teams).patch(1, { n: 1 }))).toEqual(["ok", 2])
})

test("a function that patches the parent through db can run again", async () => {
  const first = (tx) =>
    tx
      .in(users)
      .put(1, { team: 1 })
      .then(() => db.outside(() => db.in(teams).patch(1, { n: 1 })))
  expect(await race("snapshot", "rerun", first, () => {})).toEqual(["ok", 1])
})

notOnTikv("a check can meet the lock of a patch there")(
  "concurrent children of a changing parent run once each",
  async () => {
    await db.indexed(users)
    let runs = 0
    const add = (id: number) =>
      db.transaction((tx) => {
        runs += 1
        return tx.in(users).insert(id, { team: 1 })
      })
    await Promise.all(Array.from({ length: 30 }, (_, id) => [add(id), db.in(teams).patch(1, { id })]).flat())
    expect([runs, await db.in(users).count()]).toEqual([30, 30])
  }
)

if (isOnTikv())
  test("a commit ends although readers push its lock before each attempt", async () => {
    const table = db.in(usersWith({ keyFields: ["id"], generate: "serial" }))
    await table.create({ team: 1 })
    const pushable = new Set<bigint>()
    let pushes = 0
    const KvPessimisticLock = (request, next) => {
      if (request.minCommitTs > 0n) pushable.add(request.startVersion)
      return next(request)
    }
    const KvCommit = (request, next) => {
      if (!pushable.has(request.startVersion) || ++pushes > 20) return next(request)
      const commitTsExpired = kvrpcpb.CommitTsExpired.create({ minCommitTs: request.commitVersion + 1n })
      return kvrpcpb.CommitResponse.create({ error: kvrpcpb.KeyError.create({ commitTsExpired }) })
    }
    world.front.intercept({ calls: { KvCommit, KvPessimisticLock } })
    expect(await table.create({ team: 1 })).toEqual({ id: 2, team: 1 })
    expect(pushes).toBe(3)
  })
