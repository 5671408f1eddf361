/** Reads the status of stores and schedulers over HTTP. */
import { scaled } from "./deadlines.ts"

export interface StoreRegion {
  readonly id: number
  readonly epoch: { readonly conf_ver: number; readonly version: number }
  readonly peer_id: number
  readonly leader_peer_id: number
  readonly role: string
  readonly term: number
  readonly applied_index: number
  readonly commit_index: number
  readonly last_index: number
  readonly truncated_index: number
  readonly peers: ReadonlyArray<{ readonly id: number; readonly store_id: number; readonly role: number }>
}

/** The timeout of one request. */
const requestTimeoutMs = scaled(3_000)

export const fetchJson = async (address: string, path: string): Promise<unknown> => {
  const response = await fetch(`http://${address}${path}`, {
    proxy: false,
    signal: AbortSignal.timeout(requestTimeoutMs)
  })
  if (!response.ok) throw new Error(`${path} at ${address}: ${response.status}`)
  return response.json()
}

export const storeRegions = async (statusAddress: string): Promise<ReadonlyArray<StoreRegion>> => {
  const body = (await fetchJson(statusAddress, "/regions")) as { readonly regions: ReadonlyArray<StoreRegion> }
  return body.regions
}

const storeMetrics = async (statusAddress: string): Promise<string> => {
  const response = await fetch(`http://${statusAddress}/metrics`, {
    proxy: false,
    signal: AbortSignal.timeout(requestTimeoutMs)
  })
  return response.text()
}

/** One of the store's event counters, such as `snapshotsApplied`. */
export const storeEvents = async (statusAddress: string, event: string): Promise<number> => {
  const metrics = await storeMetrics(statusAddress)
  const found = new RegExp(`^reefkv_store_events_total\\{event="${event}"\\} (\\d+)`, "m").exec(metrics)
  if (found === null) throw new Error(`no counter ${event} in the metrics of ${statusAddress}`)
  return Number(found[1])
}

/** The store's pending counts: requests, tasks, latches, long scans, snapshots. */
export const storePending = async (
  statusAddress: string
): Promise<ReadonlyArray<readonly [name: string, count: number]>> => {
  const metrics = await storeMetrics(statusAddress)
  const gauges = [
    ...metrics.matchAll(
      /^(?:reefkv_|tikv_)(store_pending|worker_pending_task_total|raw_l\w+|engine_open_snapshots)(?:\{\w+="(\w+)"\})? (\d+)$/gm
    )
  ]
  if (gauges.length === 0) throw new Error(`the metrics of ${statusAddress} do not say what is pending`)
  return gauges.map(([, name, label = "", count]) => [`${name} ${label}`, Number(count)])
}
