/**
 * Gives a table access to the data that it reads. A call that needs several requests makes them all on one unchanging
 * view.
 */
import type { KvSnapshot } from "@reefkv/client"
import { attachMeter, type CallMeter, startingMeter } from "../../calls/CallMeter.ts"
import type { CallOrder } from "../../calls/CallOrder.ts"
import type { RerunPlans } from "../../calls/RerunPlans.ts"
import type { ReadSource } from "../../store/ReadSource.ts"
import type { AnyCollection, Shapes } from "../shapes/shapes.ts"

type View = KvSnapshot & { release?(): void }

export interface ReadAccess {
  readonly shapes: Shapes
  readonly reader: ReadSource
  /**
   * Makes `reader` see all acknowledged writes. A write must await this before it decides anything from `reader`.
   * Undefined in a transaction, which is retried instead.
   */
  readonly makeCurrent?: () => Promise<void> | undefined
  /**
   * Returns a view with the writes of all earlier calls, and without the writes of later calls. `view` and `calls` are
   * set only in a transaction.
   */
  readonly view?: () => View | Promise<View>
  readonly calls?: CallOrder
  /** The order of the program's calls. Set only for the rows of a queue, whose `calls` are a separate order. */
  readonly programCalls?: CallOrder
  /** What `find` knows about the previous run. Set only in a transaction or a live query. */
  readonly plans?: RerunPlans | undefined
  /** The factor by which the batches of `load` are smaller than usual. The default is 1. */
  readonly batchShare?: number
  /** The meter of the whole transaction. */
  readonly meter?: CallMeter | undefined
}

/** True for the tables of `tx.in`. The tables of `db.in` start a transaction of their own for each write. */
export const isInTransaction = (access: ReadAccess): boolean => access.calls !== undefined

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
  const meter = access.meter ?? startingMeter()
  const view: View = access.view === undefined ? access.reader() : await access.view()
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
  const meter = access.meter ?? startingMeter()
  const view: View = access.view === undefined ? access.reader() : await access.view()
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
