import { expect, test } from "bun:test"
import { simulate } from "reefkv/testing"
import { ciOrHunt } from "../../scripts/sample.ts"
import { buy, follow, orders, products, stockUp } from "../shop.ts"

test("shop: with crashes and lost answers, each cup and packet is sold once, and the page ends up current", async () => {
  const customer = async (db, { name, state }) => {
    for (const ordered of [
      { product: "cup", customer: name, count: 2 },
      { product: "tea", customer: name, count: 3 },
      { product: "cup", customer: name, count: 1 }
    ]) {
      const id = await buy(db, ordered)
      if (id !== undefined) state.receipts.push([id, ordered])
    }
  }
  await simulate({
    seeds: ciOrHunt(1, 3),
    state: () => ({ receipts: [], page: {} }),
    setup: stockUp,
    processes: { ada: customer, bob: customer, eve: customer },
    workers: {
      browser: async (db, { signal, state }) => {
        for await (const { id, stock } of follow(db, signal)) state.page[id] = stock
      }
    },
    check: async (db, { state }) => {
      const all = await db.in(orders).list().toArray()
      expect(all.map(([[id]]) => id)).toEqual(all.map((_, i) => i + 1))
      for (const [id, ordered] of state.receipts) expect(await db.in(orders).get(id)).toEqual(ordered)
      expect(new Set(state.receipts.map(([id]) => id)).size).toBe(state.receipts.length)

      const sold = (id) => all.reduce((sum, [, { product, count }]) => sum + (product === id ? count : 0), 0)
      const [cup, tea] = await db.in(products).getMany([["cup"], ["tea"]])
      expect([sold("cup"), cup.stock]).toEqual([3, 0])
      expect(sold("tea") + tea.stock).toBe(10)
      expect(state.page).toEqual({ cup: 0, tea: tea.stock })

      const ofAda = await db.in(orders).find({ customer: "ada" }).toArray()
      expect(ofAda).toEqual(all.filter(([, one]) => one.customer === "ada"))
    }
  })
}, 120_000)
