import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

const recoveryMs = 120_000

/**
 * True while this store is short of CPU time, and a store of the region has lately started or fallen silent. Feeds,
 * logs and waiting calls then catch up, so scans that can wait do not start.
 */
export const isRecovering = ({ config, isShortOfCpu, neighbours, nowMs }: StoreState, { region }: Peer): boolean =>
  isShortOfCpu &&
  region.peers.some(({ storeId }) => {
    const run = neighbours.runOf(storeId)
    if (run === undefined) return false
    const isSilent = nowMs - run.heardMs > config.electionTicks * config.raftTickMs
    return nowMs - (isSilent ? run.heardMs : run.sinceMs) < recoveryMs
  })
