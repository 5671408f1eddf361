/** Bugs in live queries, and in the sharing of a feed among watches. */
import type { MutantsByName } from "./Mutant.ts"

export const inLive: MutantsByName = {
  "live-misses-changes-during-a-run": {
    what: "a live query does not check its new read set against the changes that arrived during its run",
    workload: "live",
    in: "Feed.keyChangedSince",
    from: "if (first === recent.length) return undefined",
    to: "return undefined"
  },
  "live-ignores-ranges": {
    what: "a live query follows the keys that it has read, but not its ranges",
    workload: "live",
    in: "Dependencies.byFeed",
    from: "for (const { range } of this.ranges) add(intervalOf(range))"
  },
  "live-ignores-expiry": {
    what: "a live query does not run again when a row or counter expires",
    workload: "live",
    in: "LiveQuery.follow",
    from: "void this.awaitExpiry(expiresMs, msOf(ts), this.expiry.signal)"
  },
  "live-repeats-a-result": {
    what: "a live query yields a result that equals the last one",
    workload: "live",
    in: "LiveQuery.run",
    from: "this.last = new Uint8Array(encoded)",
    to: "this.last = new Uint8Array()"
  },
  "watch-joins-too-late": {
    what: "a watch joins a shared feed that is already past its revision",
    workload: "live",
    in: "mayJoin",
    from: "takenTs <= sinceTs && ",
    to: ""
  },
  "watch-gets-older-changes": {
    what: "a watch that joins a feed which is behind also gets the changes from before its start",
    workload: "live",
    in: "WatchReader.append",
    from: "page.filter(({ commitTs }) => commitTs > this.sinceTs)",
    to: "page"
  }
}
