import { expect, test } from "bun:test"
import { join } from "node:path"
import { SchedulerService } from "@reefkv/scheduler"
import { decodeConfig, schedulerKeys, storeKeys } from "@reefkv/server"
import { Context, Effect, Layer, Logger } from "effect"
import { makeCpuMeter } from "../../src/runtime/cpuMeter.ts"
import { SchedulerServer, schedulerProcess } from "../../src/servers/schedulerProcess.ts"
import { storeProcess } from "../../src/servers/storeProcess.ts"
import { awaitCondition } from "../../src/testing/awaitCondition.ts"
import { makeWorkplace } from "../../src/testing/TestCluster.ts"

/** The report after one second in which the thread ran for 400 ms. `files` gets the seconds since the start. */
const reportOf = (files) => {
  let seconds = 5
  const meter = makeCpuMeter({
    nowMs: () => seconds * 1_000,
    threadMs: () => seconds * 400,
    idleMs: () => seconds * 2_500,
    read: (path) => files(seconds)[path]
  })
  seconds++
  return meter()
}

/** Four cores, of which each is idle for 70 % of the time and waits for a disk for 10 %. */
const machine = (seconds) => ({
  "/proc/stat": ["cpu ", "cpu0", "cpu1", "cpu2", "cpu3"]
    .map((name) => `${name} ${seconds * 20} 0 0 ${seconds * 70} ${seconds * 10} 0 0 0 0 0\n`)
    .join("")
})

test("the spare time is the idle time of the cores that the process may use", () => {
  expect(reportOf(machine)).toEqual({ threadPercent: 40, sparePercent: 320 })
  const pinned = (seconds) => ({ ...machine(seconds), "/proc/self/status": "Cpus_allowed_list:\t0,2-3\n" })
  expect(reportOf(pinned).sparePercent).toBe(240)
  expect(reportOf(() => ({})).sparePercent).toBe(250)
})

test("the tightest quota of a control group and its parents limits the spare time", () => {
  const under = (parentMax) => (seconds) => ({
    ...machine(seconds),
    "/proc/self/cgroup": "0::/pod/store\n",
    "/sys/fs/cgroup/pod/store/cpu.max": "200000 100000\n",
    "/sys/fs/cgroup/pod/store/cpu.stat": `usage_usec ${seconds * 500_000}\n`,
    "/sys/fs/cgroup/pod/cpu.max": `${parentMax} 100000\n`,
    "/sys/fs/cgroup/pod/cpu.stat": `usage_usec ${seconds * 900_000}\n`
  })
  expect(["max", 100_000, 50_000].map((max) => reportOf(under(max)).sparePercent)).toEqual([150, 10, 0])
})

test("a container on cgroup v1 finds its quota at the root", () => {
  const under = (quota) => (seconds) => ({
    ...machine(seconds),
    "/proc/self/cgroup": "3:cpuset:/docker/a\n2:cpu,cpuacct:/docker/a\n0::/\n",
    "/sys/fs/cgroup/cpu/cpu.cfs_quota_us": `${quota}\n`,
    "/sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
    "/sys/fs/cgroup/cpuacct/cpuacct.usage": `${seconds * 450e6}\n`
  })
  expect([50_000, -1].map((quota) => reportOf(under(quota)).sparePercent)).toEqual([5, 320])
})

test("a store process sends its CPU readings to the scheduler", async () => {
  await using workplace = makeWorkplace()
  const at = (name) => ({
    "server.addr": "127.0.0.1:0",
    "storage.engine": "memory",
    "storage.data-dir": join(workplace.directory, name)
  })
  await Effect.gen(function* () {
    const scheduler = yield* Layer.build(
      schedulerProcess(yield* decodeConfig(schedulerKeys, { flags: at("scheduler") }))
    )
    const { advertiseAddress } = Context.get(scheduler, SchedulerServer)
    const flags = { ...at("store"), "server.status-addr": "", "pd.endpoints": advertiseAddress }
    yield* Layer.build(storeProcess(yield* decodeConfig(storeKeys, { flags })))
    const { stores } = Context.get(scheduler, SchedulerService)
    const stats = yield* Effect.promise(() =>
      awaitCondition("a heartbeat of the store", async () => (await Effect.runPromise(stores))[0]?.stats)
    )
    expect(stats.cpu).toEqual({ threadPercent: expect.any(Number), sparePercent: expect.any(Number) })
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise)
}, 120_000)
