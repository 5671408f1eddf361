/**
 * Gives a table access to the data that it reads. A call that needs several requests makes them all on one unchanging
 * view.
 */
import type { KvSnapshot } from "@reefkv/client"
import { attachMeter, type CallMeter, startingMeter } from "../../calls/CallMeter.ts"
import type { CallOrder } from "../../calls/CallOrder.ts"
import type { RerunPlans } from "../../calls/RerunPlans.ts"
import type { ReadSource } from "../../store/ReadSource.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import type { Shapes } from "../shapes/shapes.ts"

type View = KvSnapshot & { release?(): void }

export type ReadAccess = ReadOnlyReads | DirectReads | TransactionReads

interface Reads {
  readonly shapes: Shapes
  readonly reader: ReadSource
}

/** The reads of a snapshot, a live query or `db.counters`, which have no writes to consider. */
interface ReadOnlyReads extends Reads {
  readonly kind: "readOnly"
  /** What `find` knows about the previous run of a live query. */
  readonly plans?: RerunPlans
}

/** The reads of the tables of `db.in`, which start a transaction of their own for each write. */
export interface DirectReads extends Reads {
  readonly kind: "direct"
  /**
   * Makes `reader` see all acknowledged writes. A write must await this before it decides anything from `reader`. A
   * transaction is retried instead.
   */
  readonly makeCurrent: () => Promise<void> | undefined
  /** The factor by which the batches of `load` are smaller than usual. */
  readonly batchShare: number
}

/** The reads of the tables of `tx.in`. */
export interface TransactionReads extends Reads {
  readonly kind: "transaction"
  /** Returns a view with the writes of all earlier calls, and without the writes of later calls. */
  readonly view: () => View | Promise<View>
  readonly calls: CallOrder
  /** The order of the program's calls. Set only for the rows of a queue, whose `calls` are a separate order. */
  readonly programCalls?: CallOrder
  /** What `find` knows about the previous run. */
  readonly plans: RerunPlans | undefined
  /** The meter of the whole transaction. */
  readonly meter: CallMeter | undefined
}

/** Returns the order of the transaction's calls, or undefined outside a transaction. */
export const callOrderOf = (access: ReadAccess): CallOrder | undefined =>
  access.kind === "transaction" ? access.calls : undefined

/** Returns the meter of the transaction, or else that of the call which is starting. */
export const meterFor = (access: ReadAccess): CallMeter | undefined =>
  (access.kind === "transaction" ? access.meter : undefined) ?? startingMeter()

/** The property by which a table gives its stored rows to `copyFrom`. */
export const copySource: unique symbol = Symbol("copySource")

export interface CopySource {
  readonly access: ReadAccess
  readonly definition: AnyCollection
}

/** Returns undefined if `table`, which the program has given, is not a table of this copy of the package. */
export const sourceOf = (table: object & { readonly [copySource]?: () => CopySource }): CopySource | undefined =>
  table[copySource]?.()

export const readInView = async <A>(access: ReadAccess, read: (view: KvSnapshot) => Promise<A>): Promise<A> => {
  const meter = meterFor(access)
  const view: View = access.kind === "transaction" ? await access.view() : access.reader()
  attachMeter(view, meter)
  try {
    return await read(view)
  } finally {
    view.release?.()
  }
}

/**
 * Yields the first `limit` items, and calls `onAll` if there are no more. The view is taken when the first page is
 * requested, and is protected from garbage collection until the iteration ends.
 */
export const pagesInView = async function* <Item>(
  access: ReadAccess,
  read: (view: KvSnapshot) => Promise<AsyncIterable<ReadonlyArray<Item>>>,
  limit: number,
  onAll: () => void
): AsyncGenerator<ReadonlyArray<Item>> {
  const meter = meterFor(access)
  const view: View = access.kind === "transaction" ? await access.view() : access.reader()
  attachMeter(view, meter)
  let hold: { release(): void } | undefined
  try {
    hold = view.hold?.()
    let left = limit
    for await (const page of await read(view)) {
      yield page.length > left ? page.slice(0, left) : page
      left -= page.length
      if (left < 0) return
    }
    onAll()
  } finally {
    hold?.release()
    view.release?.()
  }
}
