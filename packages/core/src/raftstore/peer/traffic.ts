/**
 * The leader of a busy region samples the accessed keys (state/KeySampler.ts), and sends region heartbeats more often.
 * This lets the scheduler find hot regions within seconds, and decide whether to move or to split them. For a quiet
 * region the only cost is one counter.
 */
import { epochOf } from "@reefkv/wire"
import { KeySampler } from "../state/KeySampler.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { heartbeatNow } from "./heartbeats.ts"

export const trafficWindowMs = 1_000
/** A region is busy if at least this many keys are read and written in one window. */
const busyKeysMin = 100
const windowsPerHeartbeat = 2

export const endTrafficWindow = (store: StoreState, peer: Peer): void => {
  const { report } = peer
  const keys = report.keysInWindow
  report.keysInWindow = 0
  if (keys < busyKeysMin || !peer.isLeader) {
    report.sampler = undefined
    return
  }
  const { version } = epochOf(peer.region)
  if (report.sampler?.version !== version) report.sampler = new KeySampler(version)
  report.sampler.endWindow(keys)
  const isReportedOften = store.config.regionHeartbeatIntervalMs <= windowsPerHeartbeat * trafficWindowMs
  if (isReportedOften || report.sampler.windows % windowsPerHeartbeat === 0) return
  // Do not postpone the regular heartbeat, because it also triggers the measurement of the region's size.
  const { nextMs } = report
  heartbeatNow(store, peer)
  report.nextMs = nextMs
}
