/** The metrics that every process has, under the names of Prometheus' own clients. */
import { readdirSync } from "node:fs"
import { descriptorLimit } from "@reefkv/disk"
import { counter, type Family, gauge } from "./prometheus.ts"

export const processMetrics = (startSeconds: number): ReadonlyArray<Family> => {
  const { system, user } = process.cpuUsage()
  const limit = descriptorLimit()
  return [
    gauge("process_resident_memory_bytes", "Resident memory size in bytes.", process.memoryUsage.rss()),
    counter("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", (user + system) / 1e6),
    gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", startSeconds),
    gauge("process_open_fds", "Number of open file descriptors.", openFiles()),
    gauge("process_max_fds", "Maximum number of open file descriptors.", Number.isFinite(limit) ? limit : [])
  ]
}

/** Empty where the system does not tell. */
const openFiles = () => {
  try {
    return readdirSync("/proc/self/fd").length
  } catch {
    return []
  }
}
