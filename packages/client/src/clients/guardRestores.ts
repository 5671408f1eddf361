/** Gives a program's or a tool's clients the gate that refuses a half-restored database: see RestoreGate.ts. */
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { hasRestoreMark } from "../pd/restoreCheck.ts"
import type { RawClientService } from "../raw/RawClient.ts"
import { RestoreGate } from "../routing/RestoreGate.ts"
import type { TxnClientService } from "./TxnClient.ts"

const firstAnswerMs = 10_000

const makeGate = ({
  routing: { fork, pd, runner, settings },
  scheduler: { keyspaceId }
}: TxnClientService): RestoreGate => {
  let hasStores = pd.updateBackupState !== undefined
  const readMark = Effect.gen(function* () {
    const deadlineMs = runner.nowMs() + Math.max(settings.timeoutMs, firstAnswerMs)
    // A cluster without stores has no data, and it is not yet known whether it keeps the mark as ReefKV or as TiKV does.
    hasStores ||= (yield* pd.allStores(deadlineMs)).length > 0
    return hasStores && (yield* hasRestoreMark(pd, keyspaceId, deadlineMs))
  })
  return new RestoreGate({ clock: runner.clock, fork, knownMark: () => pd.isRestoring?.(), readMark })
}

/**
 * Installs the gate, and waits up to `waitMs` for its first check. Returns the refusal that a call would get now, if
 * any. The clients can be two halves of different connections or stores. The mark is that of `txn`.
 */
export const guardRestores = (
  { raw, txn }: { readonly raw: RawClientService; readonly txn: TxnClientService },
  waitMs = firstAnswerMs
): Effect.Effect<KvError | undefined> =>
  Effect.suspend(() => {
    const gate = txn.routing.slot.gate ?? makeGate(txn)
    for (const { routing } of [raw, txn]) routing.slot.gate = gate
    return Effect.match(gate.pass(waitMs), { onFailure: (refusal) => refusal, onSuccess: () => undefined })
  })
