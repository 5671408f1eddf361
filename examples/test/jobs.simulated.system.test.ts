import { expect, test } from "bun:test"
import { simulate } from "reefkv/testing"
import { collectPayments, invoices, payments, sendInvoice } from "../jobs.ts"

test("jobs: under faults, each invoice is paid once or is a dead letter, and the income agrees", async () => {
  const collector = (db, { state }) =>
    collectPayments(db, async ({ cents, customer, idempotencyKey }) => {
      if (customer === "Eve") throw new Error("there is no such account")
      state.charges.set(idempotencyKey, cents)
    })
  let paidInAllSeeds = 0
  await simulate({
    seeds: 3,
    state: () => ({ charges: new Map<string, number>() }),
    processes: {
      shop: async (db) => {
        await sendInvoice(db, "Ada", 500)
        await sendInvoice(db, "Eve", 900)
      },
      office: (db) => sendInvoice(db, "Bob", 300)
    },
    workers: { first: collector, second: collector },
    check: async (db, { state }) => {
      const dead = await Array.fromAsync(db.in(payments).dead(), ({ value }) => value.invoice)
      const open = await db.in(invoices).find({ status: "open" }).toArray()
      expect(open.map(([[id]]) => id)).toEqual(dead.toSorted((a, b) => a - b))

      const paid = await db.in(invoices).find({ status: "paid" }).toArray()
      for (const [[id], { cents }] of paid) expect(state.charges.get(`invoice ${id}`)).toBe(cents)
      expect(await db.total(["income"])).toBe(BigInt(paid.reduce((sum, [, { cents }]) => sum + cents, 0)))
      expect(await db.total(["invoices"])).toBe(BigInt(open.length + paid.length))
      paidInAllSeeds += paid.length
    }
  })
  expect(paidInAllSeeds).toBeGreaterThan(0)
}, 120_000)
