/**
 * After the owner of a directory was killed, its transactions would keep their locks for seconds. So the next owner ends all that
 * have locks. Those of processes that live on run again, as after a conflict.
 */
import { Effect, Random, type Scope } from "effect"
import type { KvError } from "../../KvError.ts"
import { makeRouting } from "../../routing/makeRouting.ts"
import { endTransactionsBefore } from "../../txn/collectGarbage.ts"
import { TxnParts } from "../../txn/TxnParts.ts"
import { formOf, type StorePart } from "../StorePart.ts"

const endMsMax = 1_000

export const endTransactions = Effect.fnUntraced(function* (
  part: StorePart
): Effect.fn.Return<void, KvError, Scope.Scope> {
  const { context, txnCodec } = formOf(part)
  const makeStores = () => Effect.succeed(part.stores)
  const routing = yield* makeRouting({ pd: part.pd, makeStores, codec: txnCodec, context, options: {} })
  const parts = new TxnParts(routing, yield* Random.Random, routing.fork)
  const deadlineMs = routing.runner.nowMs() + endMsMax
  yield* endTransactionsBefore(parts, yield* parts.timestamp(deadlineMs), deadlineMs)
}, Effect.scoped)
