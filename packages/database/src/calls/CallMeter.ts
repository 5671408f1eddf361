/**
 * Counts the work of one call, for the event `slow-call`. Meters exist only if the database has the option `slowMs`. A
 * call attaches its meter to the snapshot or transaction that it uses, and the code that reads rows looks the meter up
 * there.
 */

/** The most collection names in one event. */
const collectionsMax = 8

export class CallMeter {
  rowsRead = 0
  attempts = 1
  /** The index that is recommended for the call's first `find` that lacks an index. */
  advice: string | undefined
  readonly collections = new Set<string>()

  onCollection(name: string): void {
    if (this.collections.size < collectionsMax) this.collections.add(name)
  }
}

let starting: CallMeter | undefined
let isUsed = false
const meters = new WeakMap<object, CallMeter>()

/** Returns the meter of the call that is starting right now, that is, during the synchronous part of `startWith`. */
export const startingMeter = (): CallMeter | undefined => starting

export const startWith = <A>(meter: CallMeter | undefined, start: () => A): A => {
  const outer = starting
  starting = meter
  try {
    return start()
  } finally {
    starting = outer
  }
}

/** Attaches the meter to a snapshot or transaction, so that the rows read through `reader` are counted from now on. */
export const attachMeter = (reader: object, meter: CallMeter | undefined): void => {
  if (meter === undefined) return
  isUsed = true
  meters.set(reader, meter)
}

export const meterOf = (reader: object): CallMeter | undefined => (isUsed ? meters.get(reader) : undefined)

export const onRowsRead = (reader: object, rows: number): void => {
  const meter = meterOf(reader)
  if (meter !== undefined) meter.rowsRead += rows
}

/**
 * Wraps the body of a transaction so that its attempts and reads are counted by the meter attached to `holder`. If a
 * call runs several transactions, the meter keeps the highest number of attempts.
 */
export const metered = <Txn extends object, A>(holder: object, body: (txn: Txn) => A): ((txn: Txn) => A) => {
  const meter = meterOf(holder)
  if (meter === undefined) return body
  let runs = 0
  return (txn) => {
    meter.attempts = Math.max(meter.attempts, ++runs)
    attachMeter(txn, meter)
    return body(txn)
  }
}
