/**
 * Converts between the scheduler client of an embedded store and a single function `AskPd`, so that its calls can be
 * forwarded to another process.
 */

import { KvError, type PdClient } from "@reefkv/client"
import type { ClusterId } from "@reefkv/wire"
import { Effect } from "effect"

export type PdMethod = Exclude<
  keyof PdClient,
  "clusterId" | "servers" | "timestampAtOnce" | "quorumTimestamp" | "onStoreTimestamp" | "isRestoring" | "call"
>
export type AskPd = (method: PdMethod, args: ReadonlyArray<unknown>) => Effect.Effect<unknown, KvError>

/**
 * The methods that can be forwarded. All are safe to retry. The `Record` type makes the compiler check that the list is
 * complete.
 */
const methods: Record<PdMethod, true> = {
  region: true,
  previousRegion: true,
  regionById: true,
  scanRegions: true,
  batchScanRegions: true,
  store: true,
  allStores: true,
  timestamp: true,
  leadMs: true,
  raiseTimestamps: true,
  advanceTxnSafePoint: true,
  gcSafePoint: true,
  advanceGcSafePoint: true,
  updateBackupState: true,
  askBackupWriter: true,
  pendingCleanup: true
}

export const isPdMethod = (name: string): name is PdMethod => Object.hasOwn(methods, name)

const hasNo = (name: string) =>
  Effect.fail(new KvError({ reason: "refused", message: `an embedded store has no ${name}` }))

export const askPd = (pd: PdClient, method: PdMethod, args: ReadonlyArray<unknown>): ReturnType<AskPd> => {
  const ask = pd[method]
  return ask === undefined ? hasNo(method) : Reflect.apply(ask, pd, args)
}

export const forwardedPd = (
  clusterId: ClusterId,
  ask: AskPd,
  timestampAtOnce: PdClient["timestampAtOnce"]
): PdClient => {
  const names = Object.keys(methods).filter(isPdMethod)
  const asking = Object.fromEntries(names.map((name) => [name, (...args: ReadonlyArray<unknown>) => ask(name, args)]))
  return {
    // The cast is safe because `ask` returns the result of the named method.
    ...(asking as Record<PdMethod, unknown> as Pick<PdClient, PdMethod>),
    clusterId,
    timestampAtOnce,
    call: ({ name }) => hasNo(name)
  }
}
