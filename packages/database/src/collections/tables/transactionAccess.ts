/** How tables read and write within one run of a transaction's function. */
import type { KvTransaction } from "@reefkv/client/facade"
import { frozenView } from "@reefkv/client/internal"
import { attachMeter, type CallMeter } from "../../common/CallMeter.ts"
import { CallOrder } from "../../common/CallOrder.ts"
import type { OnLateWrite } from "../../common/lateWrites.ts"
import type { PlanRotation } from "../../common/PlanRotation.ts"
import { tryReadIn } from "../../common/read.ts"
import { makeSequence } from "../../common/sequence.ts"
import { TimeSlices } from "../../common/TimeSlices.ts"
import type { Shapes } from "../shapes/shapes.ts"
import type { WriteAccess } from "./makeTable.ts"

export interface TransactionAccess extends WriteAccess {
  readonly calls: CallOrder
  /** Makes sure that the transaction is decided on current data, even if it finds nothing to write. */
  readonly intendWrite: () => void
}

const permit = { begin: () => {} }

export const transactionAccess = (
  shapes: Shapes,
  txn: KvTransaction,
  intendWrite = (): void => {},
  meter?: CallMeter,
  onLateWrite?: OnLateWrite,
  plans?: PlanRotation
): TransactionAccess => {
  attachMeter(txn, meter)
  const calls = new CallOrder(onLateWrite)
  // The writes that a schema makes are outside the order of the calls. They too must not run during another write,
  // which reads the row and its index entries first.
  const alone = makeSequence()
  const slices = new TimeSlices()
  // V8 puts a function literal that is assigned to a property into the old generation, where it retains the transaction.
  const reader = Object.assign(() => txn, {
    newestNow: (key: Uint8Array) => {
      calls.onRead()
      return tryReadIn(txn, key)
    }
  })
  return {
    intendWrite,
    shapes,
    calls,
    meter,
    plans,
    reader,
    view: () => {
      calls.onRead()
      return calls.hasEarlier ? calls.run(() => frozenView(txn)) : frozenView(txn)
    },
    write: (change) =>
      alone(() => {
        intendWrite()
        return slices.before(1)?.then(() => change(txn)) ?? change(txn)
      }),
    inOrder: (space, _claim, start) => {
      calls.onWrite(String(space))
      return calls.run(() => start(permit))
    }
  }
}

/** For the rows of a queue. Their writes are steps of a call such as `send`, which the program has started earlier. */
export const forQueueRows = (access: TransactionAccess): TransactionAccess => ({
  ...access,
  inOrder: (_space, _claim, start) => access.calls.run(() => start(permit))
})
