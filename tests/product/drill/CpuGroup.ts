/**
 * A new control group of Linux, which limits the CPU time of its processes as a container does.
 *
 * Source: the kernel's documents on CFS bandwidth control and on cgroup v2.
 */
import { accessSync, constants, existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const periodUs = 100_000
/** A limited group has this multiple of the default weight, so that it gets its share on a busy machine too. */
const priority = 20
const isV1 = existsSync("/sys/fs/cgroup/cpu/cpu.cfs_quota_us")
const root = isV1 ? "/sys/fs/cgroup/cpu" : "/sys/fs/cgroup"

export const whyNoCpuGroups = (): string | undefined => {
  try {
    accessSync(root, constants.W_OK)
    const hasCpu = isV1 || /\bcpu\b/.test(readFileSync(join(root, "cgroup.subtree_control"), "utf8"))
    return hasCpu ? undefined : `the controller cpu is not enabled in ${root}`
  } catch (error) {
    return (error as Error).message
  }
}

export class CpuGroup {
  private readonly path: string

  constructor(name: string) {
    this.path = join(root, `reefkv-drill-${process.pid}-${name}`)
    mkdirSync(this.path)
  }

  add(pid: number): void {
    this.write("cgroup.procs", pid)
  }

  /** Undefined removes the limit. */
  limit(cores: number | undefined): void {
    const quotaUs = cores === undefined ? undefined : Math.round(cores * periodUs)
    const weight = cores === undefined ? 1 : priority
    if (isV1) {
      this.write("cpu.cfs_period_us", periodUs)
      this.write("cpu.cfs_quota_us", quotaUs ?? -1)
      this.write("cpu.shares", 1_024 * weight)
    } else {
      this.write("cpu.max", `${quotaUs ?? "max"} ${periodUs}`)
      this.write("cpu.weight", 100 * weight)
    }
  }

  /** All processes of the group must have ended. */
  remove(): void {
    rmdirSync(this.path)
  }

  private write(file: string, value: string | number): void {
    writeFileSync(join(this.path, file), String(value))
  }
}
