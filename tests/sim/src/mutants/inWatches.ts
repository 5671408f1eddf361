/** Bugs in watches: in the stores' change feed and in the client that puts the changes of all regions in order. */
import type { MutantsByName } from "./Mutant.ts"

export const inWatches: MutantsByName = {
  "read-overtakes-watch": {
    what: "a read takes its timestamp from a store while an earlier watch waits for the scheduler",
    workload: "watch",
    in: "Timestamps.hasWaitingMoment",
    from: "this.oldest !== undefined",
    to: "false"
  },
  "delayed-write-commits-below-watch": {
    what: "an embedded store commits a delayed write below the timestamp of a watch",
    workload: "embedded-watch",
    in: "plainPrewrite",
    from: "env.lastTimestamp !== undefined",
    to: "false"
  },
  "feed-survives-splits": {
    what: "a registration goes on after its region has split, without the changes of the new region",
    workload: "watch",
    in: "ChangeFeed.endOlderVersions",
    from: "(registration) => registration.version !== version",
    to: "() => version === 0"
  },
  "term-loses-its-last-entry": {
    what: "a lineage ends a term one entry early, so a healthy cluster reports a lost history",
    workload: "feed-history",
    in: "afterElection",
    from: "index - 1",
    to: "index - 2"
  },
  "feed-resolves-past-locks": {
    what: "a region is resolved up to a timestamp although an older transaction has locks in it and may commit below",
    workload: "watch",
    in: "resolveRange",
    from: "return oldest",
    to: "return ts"
  },
  "watch-stays-with-a-deposed-leader": {
    what: "a watch finds the new leader of a region, and keeps its feed at the store that has fallen silent",
    workload: "scenario/watch/leaves-a-sick-leader",
    in: "FeedMonitor.follow",
    from: "for (const { move } of feeds) move()"
  },
  "watch-ordered-by-the-fastest-region": {
    what: "a watch returns changes when one of the regions is resolved, and does not wait for the others",
    workload: "watch",
    in: "ChangeOrder.advance",
    from: "if (resolvedTs < lowest) lowest = resolvedTs",
    to: "if (resolvedTs > lowest) lowest = resolvedTs"
  },
  "watch-skips-what-it-dropped": {
    what: "a watch with a slow reader drops changes to save memory and does not ask for them again",
    workload: "watch",
    in: "ChangeOrder.cut",
    from: "if (span.resolvedTs > ceiling) span.resolvedTs = ceiling"
  },
  "watch-revision-inside-a-transaction": {
    what: "the first changes of a transaction have the revision of its last, so a watch that begins again there loses the rest",
    workload: "watch",
    in: "ChangeOrder.append",
    from: "next?.commitTs === commitTs ? commitTs - 1n : commitTs",
    to: "commitTs"
  }
}
