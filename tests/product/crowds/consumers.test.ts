/** The requests of consumers that compete for one backlog, on a simulated cluster. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { basename } from "node:path"
import { Host } from "@reefkv/sim"
import { TimestampStream } from "../../../packages/client/src/pd/TimestampStream.ts"
import { clusterLeaseMs } from "../../../packages/database/src/database/leases.ts"
import { consumerLoopModule } from "../../../packages/database/src/queues/consuming/consume.ts"
import { type Database, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { Driver } from "../../../packages/reefkv/src/simulation/Driver.ts"
import { Incarnation } from "../../../packages/reefkv/src/simulation/Incarnation.ts"
import { startCluster } from "../../../packages/reefkv/src/simulation/startCluster.ts"
import { Rpc } from "../../../packages/sim/src/network/Rpc.ts"

const backlog = queue("backlog", { value: unchecked<number>() })
const values = Array.from({ length: 150 }, (_, i) => i)
/** The consumers start after this time, when the backlog has been sent. */
const sendingMs = 1_000

afterEach(() => mock.restore())

test("four consumers send fewer than 3.5 requests for a job, and seldom lock a message", async () => {
  // The event loop does not turn while the driver runs, so no module could be loaded then.
  await consumerLoopModule.load()
  // Fixed seed: the counts depend on the latencies and on the jumps.
  const driver = new Driver(1)
  const cluster = await startCluster(driver)
  const { world } = driver
  const jumps = world.rng("jumps")
  spyOn(Math, "random").mockImplementation(() => jumps.double())

  const hosts = ["a", "b", "c", "d"].map((name) => new Host(world, name))
  const handled: Array<number> = []
  const errors: Array<unknown> = []
  const onError = (error: unknown) => void errors.push(error)
  const beginMs = world.nowMs + sendingMs
  const endMs = beginMs + 10_000
  for (const host of hosts) {
    const main = async (db: Database) => {
      await (host === hosts[0] && db.transaction((tx) => Promise.all(values.map((i) => tx.in(backlog).send(i)))))
      await new Promise<void>((resolve) => program.timers.set(beginMs - world.nowMs, resolve))
      db.in(backlog).consume(({ value }) => void handled.push(value), { concurrency: 1 })
    }
    const program = new Incarnation(
      { driver, cluster, plan: { leaseMs: clusterLeaseMs, options: {} }, moments: { tapOf: () => undefined } },
      { name: host.name, host, starts: 1, onError },
      (db) => void main(db).catch(onError)
    )
  }
  await driver.until(() => handled.length > 0 || world.nowMs > endMs)

  const calls = spyOn(Rpc.prototype, "call")
  const timestamps = spyOn(TimestampStream.prototype, "take")
  await driver.until(() => handled.length >= values.length || world.nowMs > endMs)
  const requests = calls.mock.calls.flatMap(([from, , method]) => (hosts.includes(from) ? basename(method) : []))

  expect([errors, handled.toSorted((a, b) => a - b)]).toEqual([[], values])
  expect((requests.length + timestamps.mock.calls.length) / values.length).toBeLessThan(3.5)
  expect(requests.filter((name) => name === "KvPessimisticLock").length).toBeLessThan(5)
}, 60_000)
