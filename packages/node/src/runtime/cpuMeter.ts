/**
 * Measures the CPU time that a store's thread uses, and the spare CPU time that the store could still get. The spare
 * time is the idle time of the cores that the process may run on. It is capped by what remains of the quotas of the
 * process's control groups, as in a container.
 *
 * Source: Linux's proc_stat(5) and proc_pid_status(5), and its documents on cgroup v2 and on CFS bandwidth control.
 */
import { cpus } from "node:os"
import { CpuMeter, type ReadCpu } from "@reefkv/core"
import { controlGroups, readSystemFile } from "@reefkv/wire"
import { Layer } from "effect"

/** The system's counters that the meter reads. All times are cumulative milliseconds from an arbitrary origin. */
export interface CpuSource {
  readonly nowMs: () => number
  /** The CPU time of the calling thread. */
  readonly threadMs: () => number
  /** The idle time of all cores together, for systems without /proc. */
  readonly idleMs: () => number
  /** Reads a system file. Returns undefined if the file cannot be read. */
  readonly read: (path: string) => string | undefined
}

const thisMachine: CpuSource = {
  nowMs: () => performance.now(),
  threadMs: () => {
    // Older runtimes measure only the whole process, which includes the thread.
    const { system, user } = process.threadCpuUsage?.() ?? process.cpuUsage()
    return (system + user) / 1000
  },
  idleMs: () => cpus().reduce((sum, { times }) => sum + times.idle, 0),
  read: readSystemFile
}

/** /proc/stat counts in hundredths of a second. */
const msPerTick = 10
/**
 * The shortest interval of measurement. Within it the last report is repeated, because the system's counters are too
 * coarse.
 */
const intervalMsMin = 250

/**
 * Parses the list of allowed cores, such as `0-3,8`, from /proc/self/status. Without such a list, the process may run
 * on all cores.
 */
const allowedCoresOf = (status: string | undefined): ((core: number) => boolean) => {
  const list = /^Cpus_allowed_list:\s*(\S+)/m.exec(status ?? "")?.[1]
  const ranges = list?.split(",").map((range) => range.split("-").map(Number))
  return (core) => ranges?.some(([first = 0, last = first]) => core >= first && core <= last) ?? true
}

const readIdleMs = (source: CpuSource): number => {
  const stat = source.read("/proc/stat")
  if (stat === undefined) return source.idleMs()
  const isAllowed = allowedCoresOf(source.read("/proc/self/status"))
  let ticks = 0
  // A core that waits for a disk is idle too.
  for (const [, core, idle, ioWait] of stat.matchAll(/^cpu(\d+) \d+ \d+ \d+ (\d+) (\d+)/gm)) {
    if (isAllowed(Number(core))) ticks += Number(idle) + Number(ioWait)
  }
  return ticks * msPerTick
}

interface Quota {
  readonly cores: number
  readonly usedMs: number
}

/** Reads a control group's CPU quota and usage. Returns undefined while the group has no quota. */
type ReadQuota = () => Quota | undefined

const quotaOf = (quota: number, period: number, readUsedMs: () => number): Quota | undefined => {
  if (!(quota > 0 && period > 0)) return undefined
  const usedMs = readUsedMs()
  return Number.isFinite(usedMs) ? { cores: quota / period, usedMs } : undefined
}

/**
 * Returns a reader for the CPU quota of the process's control group and of each parent group, because all of these
 * quotas apply.
 */
const findQuotas = ({ read }: CpuSource): ReadonlyArray<ReadQuota> => {
  const quotas: Array<ReadQuota> = []
  for (const { controllers, path: group } of controlGroups(read)) {
    const [v1, v2] = [`/sys/fs/cgroup/cpu${group}`, `/sys/fs/cgroup${group}`]
    if (controllers === undefined && read(`${v2}/cpu.max`) !== undefined) {
      const usedMs = () => Number(/^usage_usec (\d+)/m.exec(read(`${v2}/cpu.stat`) ?? "")?.[1]) / 1e3
      quotas.push(() => {
        const [quota, period] = (read(`${v2}/cpu.max`) ?? "").split(" ")
        return quotaOf(Number(quota), Number(period), usedMs)
      })
    } else if (controllers?.includes("cpu") && read(`${v1}/cpu.cfs_quota_us`) !== undefined) {
      const usedMs = () => Number(read(`/sys/fs/cgroup/cpuacct${group}/cpuacct.usage`)) / 1e6
      quotas.push(() =>
        quotaOf(Number(read(`${v1}/cpu.cfs_quota_us`)), Number(read(`${v1}/cpu.cfs_period_us`)), usedMs)
      )
    }
  }
  return quotas
}

export const makeCpuMeter = (source: CpuSource = thisMachine): ReadCpu => {
  const quotas = findQuotas(source)
  const sample = () => ({
    atMs: source.nowMs(),
    threadMs: source.threadMs(),
    idleMs: readIdleMs(source),
    quotas: quotas.map((readQuota) => readQuota())
  })
  let before = sample()
  // Until the first measurement, report no usage and no spare time. The scheduler then moves load neither from this
  // store nor to it.
  let report = { threadPercent: 0, sparePercent: 0 }
  return () => {
    if (source.nowMs() - before.atMs < intervalMsMin) return report
    const now = sample()
    const elapsedMs = now.atMs - before.atMs
    let spareMs = now.idleMs - before.idleMs
    for (const [i, quota] of now.quotas.entries()) {
      if (quota === undefined) continue
      const usedMs = quota.usedMs - (before.quotas[i]?.usedMs ?? 0)
      spareMs = Math.min(spareMs, quota.cores * elapsedMs - usedMs)
    }
    const percentOf = (ms: number): number => Math.max(0, Math.round((100 * ms) / elapsedMs))
    report = { threadPercent: percentOf(now.threadMs - before.threadMs), sparePercent: percentOf(spareMs) }
    before = now
    return report
  }
}

/** Returns a new layer on each call, because stores in one process must not share a meter. */
export const layerCpuMeter = () => Layer.sync(CpuMeter, () => makeCpuMeter())
