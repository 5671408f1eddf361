import { expect, test } from "bun:test"
import { loadParts, type Round, rowOf } from "../src/ycsb/rows.ts"

const calm: Round = {
  seconds: 1,
  done: 1000,
  conflicts: 0,
  failed: 0,
  p99Ms: 5,
  clientCpuSeconds: 1,
  serverCpuSeconds: 1,
  deferredCpuSeconds: 0,
  othersCpuSeconds: 0,
  residentMb: 100,
  anonymousMb: 50,
  diskMb: 10
}

test("the parts of a load hold each record once, and a record for each thread", () => {
  expect(loadParts(100, 3, 2).map(Object.values)).toEqual([
    [0, 33],
    [33, 33],
    [66, 34]
  ])
  expect(loadParts(100, 3, 64)).toEqual([{ insertstart: 0, insertcount: 100 }])
})

test("a failure or a compaction counts even if only one round has it", () => {
  const row = rowOf("a", "tikv", [calm, { ...calm, failed: 1, deferredCpuSeconds: 3 }, calm])
  expect(row).toMatchObject({ failed: 1, serverCpuMicros: 1000, totalServerCpuMicros: 2000 })
})

test("the rate of a load includes its slowest part", () => {
  expect(rowOf("load", "tikv", [calm, calm, { ...calm, seconds: 4 }]).opsPerSecond).toBe(500)
})
