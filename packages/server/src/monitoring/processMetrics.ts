/**
 * The metrics that every process has. The runtime metrics have the same names as in the official Prometheus client
 * libraries.
 */
import { readdirSync } from "node:fs"
import { descriptorLimit } from "@reefkv/base"
import type { Tls } from "@reefkv/rpc"
import { certificateEnds } from "@reefkv/rpc"
import { processReplies } from "@reefkv/wire"
import { counter, type Family, gauge, type Sample } from "./prometheus.ts"

export const processMetrics = (startSeconds: number, tls: Tls | undefined): ReadonlyArray<Family> => {
  const { system, user } = process.cpuUsage()
  const limit = descriptorLimit()
  const replies = processReplies().stats()
  return [
    gauge("process_resident_memory_bytes", "Resident memory size in bytes.", process.memoryUsage.rss()),
    counter("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", (user + system) / 1e6),
    gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", startSeconds),
    gauge("process_open_fds", "Number of open file descriptors.", openFiles()),
    gauge("process_max_fds", "Maximum number of open file descriptors.", Number.isFinite(limit) ? limit : []),
    gauge(
      "reefkv_certificate_end_time_seconds",
      "When the process's certificate expires, and when the first of its CAs does, in seconds since the epoch.",
      certificateSamples(tls)
    ),
    gauge(
      "reefkv_reply_memory_bytes",
      "Bytes of replies that are being built or wait for their clients.",
      replies.usedBytes
    ),
    gauge(
      "reefkv_reply_memory_limit_bytes",
      "The budget for replies. One large reply at a time is served beside it.",
      replies.limitBytes
    ),
    gauge("reefkv_reply_memory_waiting", "Requests that wait for memory for their replies.", replies.waiting),
    counter(
      "reefkv_stalled_calls_total",
      "Calls that were ended because their client had stopped reading while memory for replies was short.",
      replies.cutOff
    )
  ]
}

const certificateSamples = (tls: Tls | undefined): ReadonlyArray<Sample> => {
  const needed = tls === undefined ? [] : certificateEnds(tls.current()).filter(({ isNeeded }) => isNeeded)
  return Array.from(
    Map.groupBy(needed, ({ role }) => role),
    ([role, ends]) => ({ labels: { certificate: role }, value: Math.min(...ends.map(({ endMs }) => endMs)) / 1_000 })
  )
}

/** Returns the number of open files, or no samples on a system without `/proc`. */
const openFiles = () => {
  try {
    return readdirSync("/proc/self/fd").length
  } catch {
    return []
  }
}
