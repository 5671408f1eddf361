/** Runs the advice of "Unknown outcomes" in docs/guide/transactions.md against a commit request that arrives late. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { makeKv } from "@reefkv/client"
import { Effect, Exit, Result, Scope } from "effect"
import { collection, unchecked } from "reefkv"
import { makeClients } from "../../../packages/client/src/clients/makeClients.ts"
import { makeDatabase } from "../../../packages/database/src/database/makeDatabase.ts"
import { formOf } from "../../../packages/embedded/src/inProcess/StorePart.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"

const guide = readFileSync(join(import.meta.dir, "../../../docs/guide/transactions.md"), "utf8")
const [recipe] = /^const payments = .*?(?=^await using)/ms.exec(guide)
const pay = new Function(
  "collection",
  "unchecked",
  `${new Bun.Transpiler({ loader: "ts" }).transformSync(recipe)} return pay`
)(collection, unchecked)

/** A database whose prewrites, after `holdCommits`, stay in the network until `deliverLate`. */
const behindSlowNetwork = async ({ clock, parts: [part], run }: VirtualStore) => {
  const store = part.stores.connected(part.storeId)
  const deliver = (request) => new Promise((onReply) => store.lane().send({ request, id: 0, waiter: { onReply } }))
  const held = []
  let isHolding = false
  const lane = {
    features: 0,
    send: (ticket) => {
      if (isHolding && ticket.request.case === "prewrite") held.push(ticket.request)
      else void deliver(ticket.request).then((reply) => ticket.waiter?.onReply(reply))
    },
    withdraw: (ticket) => {
      ticket.waiter = undefined
      return true
    }
  }
  const connection = { storeId: part.storeId, address: "the store", lane: () => lane }
  const stores = {
    connected: () => connection,
    resolve: (_, done) => done(Result.succeed(connection)),
    suspect: () => {}
  }
  const scope = Scope.makeUnsafe()
  const made = makeClients({ pd: part.pd, makeStores: () => Effect.succeed(stores), ...formOf(part), options: {} })
  const cutOff = () => Effect.runPromise(Scope.close(scope, Exit.void))
  const db = makeDatabase(makeKv(await run(Scope.provide(made, scope)), cutOff), {
    leaseMs: 5_000,
    onEvent: () => {},
    clock
  })
  await pay(db, "earlier", 0n)
  isHolding = true
  const deliverLate = async () => {
    expect(held.length).toBeGreaterThan(0)
    for (const request of held) await deliver(request)
  }
  return { db, cutOff, deliverLate }
}

test.each([
  ["before", 30n],
  ["after", 0n]
])("a read after undetermined is final, if the commit arrives %s the timeout", async (when, revenue) => {
  await using virtual = await virtualStore()
  const { db, deliverLate } = await behindSlowNetwork(virtual)
  const other = virtual.process()
  const call = pay(db, "order-17", 30n).catch((error) => error.reason)
  await virtual.clock.pause(1_000)
  if (when === "before") await deliverLate()
  expect(await call).toBe("undetermined")
  expect(await other.total(["revenue"])).toBe(revenue)
  await deliverLate()
  await virtual.clock.pause(20_000)
  expect(await other.total(["revenue"])).toBe(revenue)
  await db.close()
})

test.each(["before", "after"])(
  "after a close, the recipe pays once if the commit arrives %s the repeat",
  async (when) => {
    await using virtual = await virtualStore()
    const { cutOff, db, deliverLate } = await behindSlowNetwork(virtual)
    const other = virtual.process()
    const call = pay(db, "order-17", 30n).catch((error) => error.reason)
    await virtual.clock.pause(100)
    await cutOff()
    expect([await call, await other.total(["revenue"])]).toEqual(["undetermined", 0n])
    if (when === "before") await deliverLate()
    expect(await other.total(["revenue"])).toBe(when === "before" ? 30n : 0n)
    await pay(other, "order-17", 30n)
    await deliverLate()
    await virtual.clock.pause(20_000)
    expect(await other.total(["revenue"])).toBe(30n)
    await db.close()
  }
)
