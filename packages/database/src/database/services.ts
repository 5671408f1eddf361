/** Creates the long-lived parts of one database, which its tables, transactions and queues share. */
import type { Store, WriteQueue } from "@reefkv/client"
import { ProgramRuns, ProgramWrites } from "../calls/ProgramRuns.ts"
import { SlowCalls } from "../calls/SlowCalls.ts"
import { deleteAtIntervals } from "../collections/rows/deleteExpired.ts"
import { UnfilledUnique } from "../collections/rows/UnfilledUnique.ts"
import { Indexer } from "../collections/schemaChanges/Indexer.ts"
import { RewrittenRows } from "../collections/schemaChanges/RewrittenRows.ts"
import { Shapes } from "../collections/shapes/shapes.ts"
import { guarded } from "../events/events.ts"
import { QueryContext } from "../live/QueryContext.ts"
import type { ReadSource } from "../store/ReadSource.ts"
import { realClock } from "../time/Clock.ts"
import type { DatabaseOptions } from "./DatabaseOptions.ts"
import { internalStore } from "./InternalStore.ts"
import { makeSchemaChanges } from "./SchemaChanges.ts"
import { withStandby } from "./standby.ts"

export type Services = ReturnType<typeof makeServices>

export const makeServices = (raw: Store, options: DatabaseOptions) => {
  const { clock = realClock, isEmbedded = false, leaseMs, newest, peekTime, slowMs, timeoutMs } = options
  const onEvent = guarded(options.onEvent)
  const standby = withStandby(raw, options, clock)
  const { background } = standby
  const store = internalStore(standby)
  const unfilled = new UnfilledUnique(clock, leaseMs, () => indexer, timeoutMs)
  const shapes = new Shapes(store, clock, leaseMs, (one, due) => indexer.inBackground(one, due), onEvent, unfilled)
  const rewritten = new RewrittenRows(store)
  const work = { store: rewritten.store, shapes, leaseMs, clock, signal: background.signal }
  const indexer: Indexer = new Indexer(work, background, onEvent)
  const queries = new QueryContext()
  const runs = new ProgramRuns(onEvent)
  const writes: WriteQueue = new ProgramWrites(runs, clock, timeoutMs)
  const newSnapshot = queries.outside("a read method of db", () => runs.calling?.snapshotOf(store) ?? store.snapshot())
  const reader: ReadSource = Object.assign(newSnapshot, {
    newest: queries.outside("a read method of db", () => (runs.calling === undefined ? newest : undefined))
  })
  return {
    store,
    /** The store for `db.raw`, whose keys are not rows. */
    rawStore: standby.raw,
    background,
    clock,
    onEvent,
    /** Reads the newest data. A transaction whose function makes the read checks it at its commit. */
    reader,
    /** Orders the writes of the same keys, and lets `close` wait for accepted writes. */
    writes,
    /** Decides what a call on `db` does inside the function of a transaction. */
    runs,
    shapes,
    unfilled,
    /** Refuses the calls that the function of a live query must not make. */
    queries,
    schemaChanges: makeSchemaChanges(work, indexer, rewritten),
    slowCalls: slowMs === undefined ? undefined : new SlowCalls(slowMs, clock, onEvent),
    /** Starts the deletion of expired keys in the background, unless it runs already. */
    startExpiry: once(() =>
      background.run(() => deleteAtIntervals(store, shapes, background, onEvent, isEmbedded, peekTime))
    )
  }
}

const once = (start: () => void): (() => void) => {
  let isStarted = false
  return () => {
    if (!isStarted) start()
    isStarted = true
  }
}
