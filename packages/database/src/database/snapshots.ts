/** The object that `db.snapshot` returns. */

import type { KvSnapshot } from "@reefkv/client"
import { directScope, wrapMethods } from "../calls/publicCalls.ts"
import type { AnyCollection } from "../collections/definitions/Collection.ts"
import { listCounters } from "../collections/lists/counterList.ts"
import type { ReadAccess } from "../collections/rows/ReadAccess.ts"
import { publicTable } from "../collections/tables/publicTables.ts"
import { TableReads } from "../collections/tables/TableReads.ts"
import { expiresIn, total } from "../counters/counters.ts"
import type { DatabaseSnapshot } from "../live/DatabaseSnapshot.ts"
import type { Services } from "./services.ts"

export const makeSnapshot = ({ shapes, slowCalls }: Services, snapshot: KvSnapshot): DatabaseSnapshot => {
  const access: ReadAccess = { kind: "readOnly", shapes, reader: () => snapshot }
  const calls: DatabaseSnapshot = {
    in: (collection: AnyCollection) =>
      publicTable(new TableReads(access, collection), directScope(slowCalls, collection.name)),
    total: (key) => total(access.reader, key),
    expiresIn: (key) => expiresIn(snapshot, key),
    counters: (options) => listCounters(access, options),
    timestamp: snapshot.timestamp
  }
  return wrapMethods(calls, directScope(slowCalls, "db", "snapshot."), ["timestamp"])
}
