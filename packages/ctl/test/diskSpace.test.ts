import { expect, test } from "bun:test"
import { spaceText } from "../src/diskSpace.ts"

const store = (id: number, available: string, capacity: string, state_name = "Up", host = `host${id}`) => ({
  store: { id, address: `${host}:2016${id}`, state_name },
  status: { available, capacity }
})

test("the free space of stores on one host is not added up", () => {
  const least = "store 1 has the least space: 70 GiB of 252 GiB free"
  const on = (...hosts: Array<string>) => [5, 1, 4].map((id, i) => store(id, "70GiB", "252GiB", "Up", hosts[i]))
  expect(spaceText(on("a", "b", "a"), false)).toBe(least)
  expect(spaceText(on("127.0.0.1", "127.0.0.2", "localhost"), true)).toBe(least)
})

test("a full disk is the least, but a removed store and a store without a disk are left out", () => {
  const others = [store(1, "0B", "0B"), store(2, "0B", "1TiB", "Tombstone", "host3")]
  expect(spaceText(others, false)).toBeUndefined()
  const stores = [...others, store(3, "900MiB", "1TiB"), store(4, "0B", "2TiB")]
  expect(spaceText(stores, false)).toBe("900 MiB of 3 TiB free summed over the stores; store 4 has the least, 0 B")
})
