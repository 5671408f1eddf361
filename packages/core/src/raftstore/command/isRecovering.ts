import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

const recoveryMs = 120_000

/**
 * True while this store is short of CPU time, and a store of the region has lately started or fallen silent. Feeds,
 * logs and waiting calls then catch up, so no consistency check starts.
 */
export const isRecovering = ({ config, isShortOfCpu, neighbours, nowMs }: StoreState, { region }: Peer): boolean =>
  isShortOfCpu &&
  region.peers.some(({ storeId }) => {
    const run = neighbours.runOf(storeId)
    // A store that keeps restarting must not postpone the checks forever.
    if (run === undefined || run.previousRunMs < recoveryMs) return false
    const isSilent = nowMs - run.heardMs > config.electionTicks * config.raftTickMs
    return nowMs - (isSilent ? run.heardMs : run.sinceMs) < recoveryMs
  })
