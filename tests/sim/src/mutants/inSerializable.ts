/** Bugs in the check of serializable transactions. */
import type { MutantsByName } from "./Mutant.ts"

const workload = "serializable"

export const inSerializable: MutantsByName = {
  "check-before-prewrite": {
    what: "a transaction checks its reads before it locks its writes, and then commits in one phase",
    workload,
    in: "chooseProtocol",
    from: "if (needsCheck(txn))",
    to: `if (needsCheck(txn)) {
      const { checkReads } = require("./checkReads.ts")
      const changed = yield* checkReads(txn, yield* parts.timestamp(deadlineMs), { isPrewritten: true })
      if (changed !== undefined) return yield* changed.error
    } else if (false)`
  },
  "driver-ignores-refusal": {
    what: "a transaction counts as committed although the store has refused the prewrite of its fast path",
    workload,
    in: "Attempts.afterBody",
    from: 'result.type === "Committed"',
    to: 'result.type === "Committed" || result.type === "Answered"'
  },
  "lookup-passes-commits": {
    what: "KvRead reads keys whose commit in one phase is under way",
    workload: "lookups",
    in: "LeaseReads.readable",
    from: "commits.blocking(id, { ts, keys: stored, ranges: [] }) !== undefined",
    to: "false"
  },
  "key-not-recorded": {
    what: "a transaction does not check the keys that it has read, through whichever interface",
    workload,
    in: "RecordedReads.add",
    from: "readSet.addKey(keyAt(request, found, i), found.values[i])",
    to: "void i"
  },
  "row-not-recorded": {
    what: "a transaction does not check the rows that KvRead has returned with their index entries",
    workload: "scenario/txn/first-read-of-a-row",
    in: "RecordedReads.add",
    from: "i < found.values.length",
    to: "i < request.keys.length"
  },
  "store-skips-keys": {
    what: "the store commits in one phase without a look at the keys that were read, which allows write skew",
    workload,
    in: "areKeysUnchanged",
    from: "findKey(reader, key, read)",
    to: "void key"
  },
  "store-skips-ranges": {
    what: "the store commits in one phase without a look at the ranges that were read, so it misses phantoms",
    workload,
    in: "areReadsUnchanged",
    from: "areRangesUnchanged(check, reads)",
    to: "true"
  },
  "store-misses-proposed-key": {
    what: "the store's check of keys misses a commit that is proposed and not applied yet",
    workload: "scenario/txn/checked-key-while-proposed",
    in: "areKeysUnchanged",
    from: "keys: stored",
    to: "keys: []"
  },
  "store-misses-proposed-phantom": {
    what: "the store's check of ranges misses a commit that is proposed and not applied yet",
    workload: "scenario/txn/checked-range-while-proposed",
    in: "areRangesUnchanged",
    from: "ranges: scan.ranges",
    to: "ranges: []"
  },
  "store-checks-foreign-key": {
    what: "after a split the store checks a key in a replica that it does not lead",
    workload: "scenario/txn/checked-key-after-a-split",
    in: "areKeysUnchanged",
    from: "keyOutside(stored, region) !== undefined",
    to: "false"
  },
  "store-checks-foreign-range": {
    what: "after a split the store checks a range in a replica that it does not lead",
    workload: "scenario/txn/checked-range-after-a-split",
    in: "areRangesUnchanged",
    from: "compareEnds(range.end, region.endKey) > 0",
    to: "false"
  },
  "store-check-is-no-read": {
    what: "the store's check does not count as a read, so the commit can get a timestamp in the past",
    workload: "scenario/txn/checked-after-a-snapshot",
    in: "areReadsUnchanged",
    from: "env.txnMemory.onRead(reads.checkTs)"
  },
  "ranges-not-checked": {
    what: "the check reads the keys that a scan has returned, but not its range, so it misses phantoms",
    workload,
    in: "ReadCheck.checkRange",
    from: "firstDifference(before, now)",
    to: `firstDifference(before, (yield* Stream.runCollect(scan(this.readsNow(scanStart))))
      .filter(([key]) => before.some(([known]) => equalBytes(known, key))))`
  },
  "empty-range-not-recorded": {
    what: "a scan that has found nothing is not recorded",
    workload,
    in: "ReadSet.addRange",
    from: "if (range === undefined ||",
    to: "if (range === undefined || read.entries.length === 0 ||"
  },
  "absent-key-not-recorded": {
    what: "a read of a key that does not exist is not recorded",
    workload,
    in: "ReadSet.addKey",
    from: "const id = mapKey(key)",
    to: "if (value === undefined) return; const id = mapKey(key)"
  },
  "limit-omits-last-row": {
    what: "the recorded range of a scan with a limit ends before its last row",
    workload,
    in: "RecordedReads.add",
    from: "nextKey(lastKey)",
    to: "lastKey"
  },
  "reverse-limit-omits-last-row": {
    what: "the recorded range of a reverse scan with a limit begins after its last row",
    workload,
    in: "RecordedReads.add",
    from: "{ start: lastKey, end }",
    to: "{ start: nextKey(lastKey), end }"
  },
  "phantom-at-end-missed": {
    what: "the check reads only as many entries of a range as the scan has found",
    workload,
    in: "ReadCheck.checkRange",
    from: "before.length + 1",
    to: "before.length"
  },
  "range-values-not-compared": {
    what: "the check compares the keys of a range, but not their values",
    workload,
    in: "firstDifference",
    from: "if (!equalBytes(value, other[1])) return key"
  },
  "read-then-locked-not-checked": {
    what: "the check omits a key that was read and later locked, although it may have changed in between",
    workload,
    in: "ReadCheck.isCheckedByStore",
    from: "this.txn.writes.canConflictAt(id)",
    to: "this.txn.writes.had(id, this.txn.writes.mark())"
  },
  "lock-only-not-checked": {
    what: "a transaction that locks keys and writes nothing does not check its reads",
    workload,
    in: "commitLocksOnly",
    from: "staleView(txn)",
    to: "Effect.undefined"
  },
  "check-ignores-locks": {
    what: "the check reads past the locks of other transactions, which may commit before its timestamp",
    workload,
    in: "OrdinaryReads.reading",
    from: "const conflict = this.options.validation?.giveWay?.(locks)",
    to: `if (this.options.validation?.giveWay !== undefined) {
      for (const { lockVersion } of locks) ignored.add(lockVersion)
      return attempt
    }
    const conflict = undefined`
  },
  "commit-after-check": {
    what: "a transaction commits at a later timestamp than the one at which it has checked its reads",
    workload,
    in: "commitPrimary",
    from: "if (changed !== undefined) return changed",
    to: "if (changed !== undefined) return changed; if (plan.checksReads) commitTs = yield* parts.timestamp(deadlineMs)"
  },
  "not-checked-after-push": {
    what: "readers can push a checked transaction, and it does not check its reads again at the new timestamp",
    workload,
    in: "commitPrimary",
    from: "if (changed !== undefined) return changed",
    to: "if (changed !== undefined) return changed; plan.checksReads = false",
    also: [{ in: "prewriteCommand", from: "plan.checksReads ? 0n : plan.minCommitTs", to: "plan.minCommitTs" }]
  }
}
