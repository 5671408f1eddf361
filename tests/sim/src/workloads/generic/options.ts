/** The options of a generic run: its kinds of faults, and sizes and times that are drawn from the seed. */
import { Rng } from "@reefkv/sim"
import { drawOptions, type RunOptions } from "../options.ts"

/**
 * Describes one generic run. Each letter in `faults` enables one fault:
 *
 * - U drops 10 % of all Raft messages.
 * - P partitions the stores into two groups.
 * - R restarts all stores after each round.
 * - S compacts the log early.
 * - C adds and removes peers.
 * - X splits small regions.
 */
export interface GenericRun {
  readonly name: string
  readonly clients: number
  /** Any of U, P, R, S, C, X. */
  readonly faults: string
}

export const roundCount = 3
/** The number of entries that a log may keep in runs that compact logs early. */
export const logGcLimit = 20
/** A region above `max` is split into regions of about `size`. */
const splitBytes = { size: 200, max: 300 } as const

/** Average interval of the operations of all clients together. */
const opsEveryMs = 12
/** The number of keys per round, summed over all clients. */
const keysOfRound = { min: 20, max: 60 } as const
const keysOfClientMin = 3

/** Returns the number of keys that one client writes in one round. */
export const keysOf = ({ clients }: GenericRun): { readonly min: number; readonly max: number } => {
  const min = Math.max(keysOfClientMin, Math.ceil(keysOfRound.min / clients))
  return { min, max: Math.max(min, Math.floor(keysOfRound.max / clients)) }
}

export const drawGenericOptions = (what: GenericRun, seed: number): RunOptions => {
  const drawn = drawOptions(seed)
  const rng = new Rng(`generic options ${seed}`)
  const has = (letter: string): boolean => what.faults.includes(letter)
  const roundMs = rng.pick([1_000, 1_500, 2_000])
  return {
    ...drawn,
    stores: 5,
    clients: what.clients,
    // These keys are only used by the final checks. The generic clients have their own keys.
    keys: 3,
    troubleMs: roundCount * roundMs,
    faults: [],
    admin: [],
    thinkMs: opsEveryMs * what.clients,
    swaps: false,
    network: { ...drawn.network, latencyMaxMs: rng.pick([1, 3]), loss: 0, longMs: 50 },
    store: {
      ...drawn.store,
      regionSplitBytes: has("X") ? splitBytes.size : 1 << 20,
      regionMaxBytes: has("X") ? splitBytes.max : 2 << 20,
      splitCheckIntervalMs: 100,
      logGcIntervalMs: 50,
      logGcCountLimit: has("S") ? logGcLimit : 100_000,
      logGcThreshold: has("S") ? 5 : 50_000,
      consistencyCheckIntervalMs: rng.pick([0, 1_000])
    },
    // Use only three replicas on the five stores if peers must be added and removed.
    scheduler: { ...drawn.scheduler, maxReplicas: has("C") || has("X") ? 3 : 5 }
  }
}
