import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

const recoveryMs = 120_000

/**
 * True while this store is short of CPU time, and a store of the region has recently started or stopped responding. No
 * consistency check starts then, because change feeds, Raft logs and waiting requests need the CPU to catch up.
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
