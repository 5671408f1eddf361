/**
 * The options of a playground cluster, which runs in this process or as several processes. Both ways return
 * `schedulerAddress` as soon as the first store accepts writes, and `startRest`, which starts the other stores
 * concurrently.
 */
import type { StoreEvent } from "@reefkv/core"
import type { SchedulerEvent } from "@reefkv/scheduler"
import { securitySettings } from "./tls.ts"

export const apiVersions = ["auto", "dual", "v1ttl", "v1", "v2"] as const

export interface ClusterOptions {
  readonly stores: number
  /** More than 1: a group, on `port` and the next ones. */
  readonly schedulers: number
  /** As `storage.engine`. */
  readonly engine: string
  /** Holds one directory per store and one for the scheduler. */
  readonly directory: string
  /** The keys of a store that the user has set, by a flag or in the file. */
  readonly settings: Flags
  /** The scheduler's port; 0 lets the system choose. Stores always use free ports. */
  readonly port: number
  /** A folder with certificates; undefined: no TLS. */
  readonly tls: string | undefined
  readonly onStoreEvent: (event: StoreEvent) => void
  readonly onSchedulerEvent: (event: SchedulerEvent) => void
  readonly onLine: (line: string) => void
  /** A store or scheduler has stopped by an error, which the message has. */
  readonly onStopped: (message: string) => void
}

type Flags = Readonly<Record<string, string>>

/** A dead store should be seen within seconds, not after 20. A slower heartbeat needs the usual time. */
export const playgroundSchedulerSettings = ({ settings, tls }: Pick<ClusterOptions, "settings" | "tls">): Flags => ({
  ...("raftstore.store-heartbeat-interval" in settings ? {} : { "schedule.store-disconnected": "4s" }),
  "log.level": settings["log.level"] ?? "info",
  ...securitySettings(tls)
})

export const regionSettings = (regionBytes: number): Flags => ({
  "raftstore.region-max-size": `${Math.ceil(regionBytes * 1.5)}B`,
  "raftstore.region-split-size": `${regionBytes}B`
})

const smallRegions = regionSettings(1024 * 1024)

/**
 * Configuration flags for small regions, so that a few megabytes of data already cause splits. Flags, because the
 * stores may be processes. If the user sets one of the two sizes, the other follows that one.
 */
export const playgroundSettings = ({ settings, tls }: Pick<ClusterOptions, "settings" | "tls">): Flags => ({
  ...(Object.keys(smallRegions).some((name) => name in settings) ? {} : smallRegions),
  "raftstore.split-check-interval": "200ms",
  "raftstore.region-heartbeat-interval": "2s",
  "raftstore.store-heartbeat-interval": "1s",
  ...settings,
  ...securitySettings(tls)
})
