/** Fixed seeds of the workloads with transactions, which are not in the history of operations and not counted there. */

import { expect, test } from "bun:test"
import { runSeed } from "../src/index.ts"
import { append } from "../src/workloads/append.ts"
import { bank } from "../src/workloads/bank.ts"
import { dual } from "../src/workloads/dual.ts"
import { reshape } from "../src/workloads/reshape.ts"

for (const workload of [bank, append, dual]) {
  for (const seed of workload === dual ? [1, 2] : [1, 2, 3, 5]) {
    test(`${workload.name} seed ${seed}`, () => {
      expect(runSeed(workload, seed).failure).toBeUndefined()
    })
  }
}

for (const seed of [3, 5, 9]) {
  test(`reshape seed ${seed} has its merges and splits`, () => {
    const { counts, failure } = runSeed(reshape, seed)
    expect(failure).toBeUndefined()
    expect(Math.min(counts.merges, counts.splits)).toBeGreaterThanOrEqual(2)
  })
}

test("a cluster starts when the loss ends that has broken every snapshot for a new member", () => {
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
