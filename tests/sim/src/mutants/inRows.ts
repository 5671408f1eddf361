/** Bugs in the collections of `database`: in writes, in the filling of indexes, and in migrations. */
import type { MutantsByName } from "./Mutant.ts"

export const inRows: MutantsByName = {
  "old-entries-stay": {
    what: "a write does not delete the index entries of the row that it replaces",
    workload: "rows",
    in: "RowEdit.writeTo",
    from: "for (const entry of this.removed) txn.delete(entry)"
  },
  "unique-entry-not-claimed": {
    what: "a write does not ask whether another row has its unique value",
    workload: "rows",
    in: "writeRow",
    from: "if (index.isUnique) await claimEntries(txn, target, index, fresh, packed)"
  },
  "batch-ignores-its-own-rows": {
    what: "putMany does not see the unique values of its own earlier rows",
    workload: "rows",
    in: "writeMany",
    from: "written.get(id) ?? stored.get(id)",
    to: "stored.get(id)"
  },
  "clear-ends-after-a-page": {
    what: "clear returns after its first page",
    workload: "rows",
    in: "clearRows",
    from: "rest = cleared.rest",
    to: "rest = undefined"
  },
  "update-drops-the-ttl": {
    what: "a row does not expire after an update",
    workload: "rows",
    in: "rewriteRow",
    from: "alive?.expiresMs",
    to: "undefined"
  },
  "stale-expiry-deletes-the-row": {
    what: "a row is deleted at its former expiry, although it was written again",
    workload: "rows",
    in: "findDue",
    from: "row?.isExpired === true",
    to: "row !== undefined"
  },
  "undetermined-row-write-called-refused": {
    what: "a write whose answer was lost rejects as if nothing was written",
    workload: "rows",
    in: "throwNamed",
    from: "throw named(error)",
    to: `if (error instanceof KvError && error.reason === "undetermined") throw new KvError({ reason: "deadline", message: error.message })
      throw named(error)`
  },
  "search-uses-an-unfilled-index": {
    what: "a search uses an index as soon as writes add entries to it",
    workload: "indexes",
    in: "isReadyIn",
    from: 'indexIn(shape, need.field)?.state === "whole"',
    to: '(indexIn(shape, need.field)?.state ?? "deletes") !== "deletes"'
  },
  "filling-does-not-wait": {
    what: "an index is filled while other processes still write without knowing it",
    workload: "indexes",
    in: "backfill",
    from: "await outlastLease(work)"
  },
  "dropping-does-not-wait": {
    what: "the entries of a dropped index are deleted while other processes still use it",
    workload: "indexes",
    in: "removeIndexes",
    from: "await outlastLease(work)"
  },
  "filling-accepts-duplicates": {
    what: "a unique index is filled although two rows have the same value",
    workload: "indexes",
    in: "fill",
    from: "if (mayBeTaken) await claimEntries(txn, target, index, entries, packed)"
  },
  "filling-leaves-expired-rows": {
    what: "an expired row gets no entries, and a write that replaces it relies on them",
    workload: "indexes",
    in: "fill",
    from: "prepare, visitExpired: deleteRow",
    to: "prepare",
    also: [{ in: "writeRow", from: "const mayLackEntries =", to: "const mayLackEntries = false &&" }]
  },
  "update-erases-unknown-fields": {
    what: "an update by the older program erases the field that only the newer one knows",
    workload: "migrations",
    in: "rewritten",
    from: "writtenOver(source, atKey, value, details)",
    to: "writtenOver(source, undefined, { ...value }, details)"
  },
  "upgrade-keeps-old-entries": {
    what: "an upgrade does not rewrite the rows that the index of a renamed field needs",
    workload: "migrations",
    in: "refreshRows",
    from: "await reindexRow(txn, shapes, definition, packed, row, { stale })",
    to: "[]"
  },
  "renamed-value-not-claimed": {
    what: "during an upgrade, a write looks for its unique value only in the rows of its own form",
    workload: "migrations",
    in: "claimRenamed",
    from: "await claimEntries(txn, target, other, entries, packed, own.field)"
  },
  "downgrade-unannounced": {
    what: "a downgrade lets processes write the old form while others still rely on the indexes of the new form",
    workload: "migrations",
    in: "downgrade",
    from: "fresh } }) await outlastLease(work)",
    to: "fresh } })"
  }
}
