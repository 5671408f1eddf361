/** The tables and queues that `db.in` returns. Each of their writes is its own transaction. */
import { checkOfCaller } from "@reefkv/client"
import { attachMeter, startingMeter } from "../calls/CallMeter.ts"
import { directScope, wrapMethods } from "../calls/publicCalls.ts"
import type { LiveTable } from "../collections/contract/Table.ts"
import type { Collection } from "../collections/definitions/Collection.ts"
import type { IndexFields } from "../collections/definitions/indexEntries.ts"
import { orderOfRows } from "../collections/lists/ListWrite.ts"
import { publicTable } from "../collections/tables/publicTables.ts"
import { TableCalls } from "../collections/tables/TableCalls.ts"
import { watchRows } from "../collections/tables/watchRows.ts"
import type { DirectAccess } from "../collections/writes/WriteAccess.ts"
import type { Key } from "../format/key.ts"
import { isQueue, type Queue } from "../queues/definitions/queue.ts"
import type { QueueAccess } from "../queues/QueueAccess.ts"
import type { Services } from "./services.ts"
import type { TransactionHost } from "./TransactionCalls.ts"

/** Returns how a table reads and writes outside a transaction. `transactionAccess` is its counterpart. */
export const directAccess = (services: Services, batchShare = 1): DirectAccess => {
  const { queries, reader, runs, shapes, store, writes } = services
  const inRowOrder = orderOfRows(writes)
  return {
    kind: "direct",
    batchShare,
    shapes,
    reader,
    makeCurrent: () => store.makeCurrent("write"),
    write: (body, isIsolated) => store.for(isIsolated ? "listWrite" : "write").transaction(body),
    writes,
    asWrite: (start) => runs.startingCall?.asWrite(start)(undefined) ?? start(),
    inOrder: (space, claim, start) => {
      queries.checkOutside("a write method of db")
      const meter = startingMeter()
      if (meter === undefined) return inRowOrder(space, claim, start)
      return inRowOrder(space, claim, (permit) => {
        const own = { position: permit.position, begin: () => permit.begin() }
        attachMeter(own, meter)
        return start(own)
      })
    }
  }
}

/** Returns the method `db.in`. It builds each table once. */
export const directTables = (host: TransactionHost, access: DirectAccess) => {
  const { queries, queues, runs, slowCalls, startExpiry } = host
  const checkCaller = checkOfCaller()
  const tables = new WeakMap<object, object>()
  const newTable = <K extends Key, I, O, F extends IndexFields>(
    definition: Collection<K, I, O, F> | Queue<I, O>
  ): object => {
    const scope = { ...directScope(slowCalls, definition.name), direct: { runs, owner: definition.name } }
    if (isQueue(definition)) return wrapMethods(queues.access(definition), scope)
    const watch: LiveTable<K, I, O, F>["watch"] = (options) => watchRows(host, definition, options)
    return { ...publicTable(new TableCalls(access, definition), scope), ...wrapMethods({ watch }, scope) }
  }
  return <K extends Key, I, O, F extends IndexFields>(definition: Collection<K, I, O, F> | Queue<I, O>) => {
    checkCaller()
    queries.checkOutside("db.in")
    startExpiry()
    let table = tables.get(definition)
    if (table === undefined) {
      table = newTable(definition)
      tables.set(definition, table)
    }
    // Return a copy, so that a program which replaces a method changes only its own table.
    return { ...table } as LiveTable<K, I, O, F> & QueueAccess<I, O>
  }
}
