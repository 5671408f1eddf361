/** Reads of a new client over many regions of one store. The time is that of client, store and scheduler together. */
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { encodeMemcomparable } from "@reefkv/wire"
import { settleTimeoutMs } from "../cluster/control.ts"
import { startReef } from "../cluster/reefkv.ts"
import { until } from "../process/child.ts"
import { cpuSeconds } from "../process/procfs.ts"
import { sized } from "../tiny.ts"
import { type Comparison, ownCpuMs } from "./Comparison.ts"

const timeoutMs = 120_000

const measure = async (directory: string, regions: number) => {
  const cluster = await startReef({
    engine: "sqlite",
    directory,
    stores: 1,
    storeFlags: { "storage.api-version": "v1" }
  })
  try {
    const keys = Array.from({ length: regions }, (_, i) => Buffer.from(`k/${100_000 + i}`))
    await cluster.control.split(keys.slice(1).map((key) => encodeMemcomparable(key)))
    await until(`${regions} regions`, settleTimeoutMs, async () =>
      (await cluster.control.regions()).length === regions ? true : undefined
    )
    const pids = [cluster.scheduler.pid, ...cluster.stores.map(({ child }) => child.pid)]
    const allCpuMs = () => ownCpuMs() + cpuSeconds(pids) * 1000
    const cpuMs = async (call: (kv: Awaited<ReturnType<typeof connect>>) => Promise<unknown>): Promise<number> => {
      await using kv = await connect(cluster.schedulerAddress)
      const before = allCpuMs()
      await call(kv)
      return allCpuMs() - before
    }
    return {
      scan: await cpuMs((kv) => kv.snapshot({ timeoutMs }).scan({ prefix: "k/" }).toArray()),
      getMany: await cpuMs((kv) => kv.transaction((tx) => tx.getMany(keys), { timeoutMs }))
    }
  } finally {
    await cluster.stop()
  }
}

export const manyRegions = async (directory: string): Promise<Array<Comparison>> => {
  const large = await measure(join(directory, "large"), sized(10_000, 4))
  const small = await measure(join(directory, "small"), sized(1_000, 2))
  return [
    { what: "scan over 10,000 regions, and over 1,000", largeMs: large.scan, smallMs: small.scan },
    { what: "getMany of a key in each of them", largeMs: large.getMany, smallMs: small.getMany }
  ]
}
