/**
 * Counts the work of one call, for the event `slow-call`. Only a database with `slowMs` has meters. A call hands its meter to the
 * snapshot or transaction that it uses, and the code that reads rows finds it there.
 */

export class CallMeter {
  rowsRead = 0
  attempts = 1
  /** That of the first `find` that lacks an index. */
  advice: string | undefined
  readonly collections = new Set<string>()
}

let starting: CallMeter | undefined
let isUsed = false
const meters = new WeakMap<object, CallMeter>()

/** The meter of the call that is running its synchronous start. */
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

/** From now on, the rows that `reader` returns count for the meter. */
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

/** For the body of a transaction of the call whose meter `holder` has. A call with several reports the most runs of one. */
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
