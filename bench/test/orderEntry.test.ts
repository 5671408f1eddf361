import { expect, test } from "bun:test"
import { brokenIn } from "../src/app/orderEntry/conditions.ts"
import type { Tables } from "../src/app/orderEntry/Warehouse.ts"
import { workloadOf } from "../src/app/orderEntry/workload.ts"

const { firstRows } = workloadOf(100)
const nothing = { newOrder: 0, payment: 0, orderStatus: 0, delivery: 0, stockLevel: 0 }

const brokenAfter = (change: (tables: Tables) => unknown): ReadonlyArray<string> => {
  const tables = structuredClone(firstRows)
  change(tables)
  return brokenIn(tables, firstRows, nothing)
}

test("the first rows are consistent", () => {
  expect(brokenIn(firstRows, firstRows, nothing)).toEqual([])
})

test("a part of a transaction breaks a condition", () => {
  expect(brokenAfter(({ warehouse }) => warehouse[0]!.ytd++)).toEqual(["1", "8"])
  expect(brokenAfter(({ customer }) => customer[0]!.balance--)).toEqual(["10", "12"])
  expect(brokenAfter(({ line }) => line.pop())).toEqual(["4", "6", "sold stock"])
  expect(brokenAfter(({ newOrder }) => newOrder.pop())).toEqual(["2", "5", "11"])
})

test("an acknowledged order that is missing breaks a condition", () => {
  expect(brokenIn(firstRows, firstRows, { ...nothing, newOrder: 1 })).toEqual(["acknowledged orders"])
})
