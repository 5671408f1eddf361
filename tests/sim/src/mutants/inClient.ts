/** Bugs in the client. */
import type { MutantsByName } from "./Mutant.ts"

export const inClient: MutantsByName = {
  "unknown-write-resent": {
    what: "the client sends a write again although the first one may have been applied",
    workload: "reads",
    in: "Dispatcher.afterSilence",
    from: "if (call.uncertain && !call.command.resend) {",
    to: "if (call.settled) {"
  },
  "region-never-forgotten": {
    what: "the client never drops a region from its cache, also when the stores no longer know it",
    workload: "lifecycle",
    in: "RegionCache.drop",
    from: "if (!entry.live) return",
    to: "return"
  }
}
