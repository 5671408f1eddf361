/** Fixed seeds of the workloads with transactions, which are not in the history of operations and not counted there. */

import { expect, test } from "bun:test"
import { runSeed } from "../src/index.ts"
import { append } from "../src/workloads/append.ts"
import { bank } from "../src/workloads/bank.ts"
import { dual } from "../src/workloads/dual.ts"

for (const workload of [bank, append, dual]) {
  for (const seed of workload === dual ? [1, 2] : [1, 2, 3, 5]) {
    test(`${workload.name} seed ${seed}`, () => {
      expect(runSeed(workload, seed).failure).toBeUndefined()
    })
  }
}
