import { expect, test } from "bun:test"
import { ClientClocks } from "../../../src/raftstore/state/ClientClocks.ts"

const leaseMs = 800
/** The lease began 50 ms before each read. The store's two clocks agree. */
const start = () => {
  const clocks = new ClientClocks(leaseMs)
  return (storeMs: number, clientMs: number, clockId = 1) =>
    clocks.unseenMs({ clockId, ms: clientMs }, storeMs - 50, storeMs, storeMs)
}

test("a reading counts from the client's earlier one, and only for leases that began after that arrived", () => {
  const read = start()
  expect([read(0, 7_000), read(50, 7_050), read(100, 7_100), read(200, 67_200)]).toEqual([
    Infinity,
    Infinity,
    0,
    60_000
  ])
})

test("a late reading makes no lease newer, and a reading affects no other client", () => {
  const read = start()
  read(0, 7_000)
  read(0, 100, 2)
  expect([read(100, 1_000), read(110, 9_000), read(120, 220, 2)]).toEqual([0, 1_890, 0])
})

test("a jump of the client's clock costs it the leases for at most two leases' time", () => {
  const read = start()
  for (let ms = 0; ms <= 1_000; ms += 100) read(ms, ms)
  const unseen = Array.from({ length: 17 }, (_, i) => read(1_100 + 100 * i, 31_100 + 100 * i))
  expect([unseen[0], unseen.at(-1)]).toEqual([30_000, 0])
})

test("a reference is not used after ten seconds, or after too many other clients", () => {
  const read = start()
  expect([read(0, 0), read(9_000, 9_000), read(19_000, 19_000), read(19_100, 19_100)]).toEqual([
    Infinity,
    0,
    Infinity,
    0
  ])
  for (let id = 2; id <= 16_385; id++) read(19_100, 0, id)
  expect(read(19_200, 19_200)).toBe(Infinity)
})
