/** Fixed seeds of the workload that checks the status. Together they must apply each of its rules. */
import { expect, setDefaultTimeout, test } from "bun:test"
import { huntTest } from "../../../../scripts/sample.ts"
import { runSeed } from "../../src/runSeed.ts"
import { health } from "../../src/workloads/health/index.ts"

setDefaultTimeout(120_000)

const expectApplied = (seed, names) => {
  const { counts, failure } = runSeed(health, seed)
  expect(failure).toBeUndefined()
  expect(names.filter((name) => counts[name] === undefined)).toEqual([])
}

test("a machine is killed while a small fault leaves the status well", () =>
  expectApplied(15, ["slowDisk", "statusWell", "killsDuringFaults"]))

test("a machine that is cut off is named, loses its leaders and recovers, and then a zone is killed", () =>
  expectApplied(33, ["cutInbound", "faultsNamed", "evictions", "ratesCompared", "recoveries", "zonesKilled"]))

huntTest("a store that reaches the schedulers' leader only through a follower is named", () =>
  expectApplied(2_100_095, ["cutToOnePeer", "faultsNamed"])
)

huntTest("a new leader of the schedulers does not say that all is well before it has read a store's wrong clock", () =>
  expectApplied(2_000_141, ["wrongClock", "failoversOrdered", "faultsNamed"])
)
