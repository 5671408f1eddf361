/** Fixed seeds of the workloads with transactions, which are not in the history of operations and not counted there. */

import { expect, test } from "bun:test"
import { ciOrHunt, huntTest, isHunt } from "../../../../scripts/sample.ts"
import { runSeed } from "../../src/runSeed.ts"
import { append } from "../../src/workloads/append.ts"
import { bank } from "../../src/workloads/bank.ts"
import { dual } from "../../src/workloads/dual.ts"
import { lookups } from "../../src/workloads/lookups.ts"
import { olderClients } from "../../src/workloads/olderClients.ts"
import { reservations } from "../../src/workloads/reservations.ts"
import { reshape } from "../../src/workloads/reshape.ts"
import { serializable, serializableWith } from "../../src/workloads/serializable.ts"
import { singleWrites } from "../../src/workloads/singleWrites/index.ts"

for (const workload of [bank, append, dual]) {
  test(`${workload.name} seed 1`, () => {
    expect(runSeed(workload, 1).failure).toBeUndefined()
  })
}

for (const seed of ciOrHunt([3], [3, 5, 9])) {
  test(`reshape seed ${seed} has its merges and splits`, () => {
    const { counts, failure } = runSeed(reshape, seed)
    expect(failure).toBeUndefined()
    expect(Math.min(counts.merges, counts.splits)).toBeGreaterThanOrEqual(2)
  })
}

// Any change of the code changes what a seed does. So these tests take as many seeds as they need, usually one or two.
const seedsMax = 12

test("readers that do not know async commit meet its locks, and no commit of any client is undone", () => {
  let missing = ["cleanups", "statusChecks", "killedClients", "rustAsyncCommits", "rustOnePhase"]
  for (let seed = 1; seed <= seedsMax && missing.length > 0; seed++) {
    const { counts, failure } = runSeed(olderClients, seed)
    expect(failure).toBeUndefined()
    missing = missing.filter((name) => !(counts[name] > 0))
  }
  expect(missing).toEqual([])
}, 120_000)

test("serializable checks and refuses commits, beside writers that commit at once", () => {
  let missing = ["checks", "refusals", "onePhase", "asyncCommits", "killedClients", "splits", "merges"]
  for (let seed = 1; seed <= seedsMax && missing.length > 0; seed++) {
    const { counts, failure } = runSeed(serializable, seed)
    expect(failure).toBeUndefined()
    missing = missing.filter((name) => !(counts[name] > 0))
  }
  expect(missing).toEqual([])
}, 120_000)

test("reservations hold writers up while leaders and regions change, and the reader of a busy range commits", () => {
  const total = { reservationsMet: 0, commitsAfterReserving: 0, elections: 0, splits: 0, merges: 0 }
  for (const seed of [1, 2, 3, 7]) {
    const { counts, failure } = runSeed(reservations, seed)
    expect(failure).toBeUndefined()
    for (const name of Object.keys(total)) total[name] += counts[name] ?? 0
    if (!isHunt && Object.values(total).every((count) => count >= 3)) break
  }
  expect(Object.entries(total).filter(([, count]) => count < 3)).toEqual([])
}, 120_000)

test("single-writes reaches turns, waits and spares while leaders and regions change", () => {
  let missing = ["turns", "waits", "spares", "elections", "splits", "merges"]
  for (let seed = 1; seed <= seedsMax && missing.length > 0; seed++) {
    const { counts, failure } = runSeed(singleWrites, seed)
    expect(failure).toBeUndefined()
    missing = missing.filter((name) => !(counts[name] > 0))
  }
  expect(missing).toEqual([])
}, 120_000)

huntTest(
  "the workload serializable has write skew if its transactions use snapshot isolation",
  () => {
    let failure: string | undefined
    for (let seed = 1; seed <= seedsMax && !failure?.startsWith("G2"); seed++) {
      const result = runSeed(serializableWith("snapshot"), seed)
      expect(result.counts.checks).toBeUndefined()
      failure = result.failure
    }
    expect(failure).toStartWith("G2")
  },
  120_000
)

test("a new member gets its snapshot once packet loss stops", () => {
  let startedMs = 0
  const echo = (line) => {
    if (line.endsWith(" started")) startedMs = Number.parseFloat(line)
  }
  const drawn = reshape.options(1_051_752)
  const options = () => ({ ...drawn, network: { ...drawn.network, loss: 0.9 } })
  const play = (run) => {
    run.start()
    run.cluster.network.faults.loss = 0
  }
  expect(runSeed({ ...reshape, options, play }, 1_051_752, { echo }).failure).toBeUndefined()
  expect(startedMs).toBeGreaterThan(30_000)
})

test("lookups reads keys, ranges and rows with KvRead, and the rest in the ordinary way", () => {
  let missing = ["keyLookups", "rangeLookups", "rowLookups", "ordinaryReads"]
  for (let seed = 1; seed <= seedsMax && missing.length > 0; seed++) {
    const { counts, failure } = runSeed(lookups, seed)
    expect(failure).toBeUndefined()
    missing = missing.filter((name) => !(counts[name] > 0))
  }
  expect(missing).toEqual([])
}, 120_000)
