/** The settings of a workload's clients, which the options of a run can replace by the client's defaults. */
import type { ClientOptions, RawClientService } from "@reefkv/network-client/internal"
import type { RunOptions } from "./options.ts"

type Timeouts = Pick<ClientOptions, "attemptTimeoutMs" | "timeoutMs">

const production: Timeouts = { timeoutMs: 15_000, attemptTimeoutMs: 5_000 }

export const timeoutsOf = ({ hasProductionTimeouts }: RunOptions, short: Timeouts): Timeouts =>
  hasProductionTimeouts === true ? production : short

export const resendingOf = ({ resendsWrites }: RunOptions): Partial<ClientOptions> =>
  resendsWrites === true ? {} : { resendWrites: false }

/**
 * Counts the attempts that the client has repeated without knowing their result. Each such attempt of a write may take
 * effect once, at any later time.
 */
export const resendsOf = (raw: RawClientService): number => {
  const { connectionLost, noAnswer, undeterminedResult } = raw.stats().retries
  return (connectionLost?.times ?? 0) + (noAnswer?.times ?? 0) + (undeterminedResult?.times ?? 0)
}
