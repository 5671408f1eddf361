/** The settings of a workload's clients, which the options of a run can replace by the client's defaults. */
import type { ClientOptions } from "@reefkv/client"
import type { RunOptions } from "./options.ts"

type Timeouts = Pick<ClientOptions, "attemptTimeoutMs" | "timeoutMs">

const production: Timeouts = { timeoutMs: 15_000, attemptTimeoutMs: 5_000 }

export const timeoutsOf = ({ hasProductionTimeouts }: RunOptions, short: Timeouts): Timeouts =>
  hasProductionTimeouts === true ? production : short
