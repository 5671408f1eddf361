/** Snapshots, and the reads that transactions share with them, with promises instead of Effects. */

import { Effect } from "effect"
import type { Bytes } from "../contract/Bytes.ts"
import { toText } from "../contract/Bytes.ts"
import type { TxnScanOptions } from "../contract/options.ts"
import type { DirectReads } from "../txn/reads/DirectReads.ts"
import type { Snapshot } from "../txn/reads/Snapshot.ts"
import type { AwaitedCalls } from "./AwaitedCalls.ts"
import type { KvSnapshot, Scan } from "./ByteStore.ts"
import { checkOptions } from "./checkOptions.ts"
import { hold, run } from "./idle.ts"
import type { KvDirectReads } from "./KvDirectReads.ts"
import { localProcess } from "./localProcess.ts"
import { optionNames } from "./optionNames.ts"
import { iterate, scanOf } from "./Scan.ts"
import { checkSurplus, refusedSurplus } from "./surplusArguments.ts"

const noHold = { release: () => {} }

export const snapshotOf = (snapshot: Snapshot): KvSnapshot => ({
  get: (key, ...surplus: ReadonlyArray<unknown>) => refusedSurplus("get", 1, surplus) ?? getIn(snapshot, key),
  getNow: snapshot.getNow,
  getString: (key, ...surplus: ReadonlyArray<unknown>) =>
    refusedSurplus("getString", 1, surplus) ?? getStringIn(snapshot, key),
  getMany: (keys, ...surplus: ReadonlyArray<unknown>) => {
    checkSurplus("getMany", 1, surplus)
    return run(snapshot.batchGet(keys))
  },
  scan: (options, ...surplus: ReadonlyArray<unknown>) => {
    checkSurplus("scan", 1, surplus)
    return scanIn(snapshot, options)
  },
  timestamp: () => run(snapshot.timestamp),
  leadMs: () => run(snapshot.leadMs ?? Effect.succeed(0)),
  hold: () => snapshot.hold?.() ?? noHold,
  direct: snapshot.direct && promised(snapshot.direct)
})

export const getIn = async (snapshot: Snapshot, key: Bytes): Promise<Uint8Array | undefined> => {
  const now = snapshot.getNow(key)
  if (now === undefined) return hold(snapshot.getAsync(key))
  const delay = localProcess.budget?.onCall()
  if (delay !== undefined) await delay
  return now.value
}

export const getStringIn = async (snapshot: Snapshot, key: Bytes): Promise<string | undefined> => {
  const value = await hold(snapshot.getAsync(key))
  return value === undefined ? undefined : toText(value)
}

export const scanIn = (snapshot: Snapshot, options: TxnScanOptions | undefined, awaited?: AwaitedCalls): Scan => {
  if (options !== undefined) checkOptions("scan", options, optionNames.txnScan)
  return scanOf(snapshot.scan(options), awaited)
}

const promised = (direct: DirectReads): KvDirectReads => ({
  mayHaveLocked: (range) => direct.mayHaveLocked(range),
  mayScanNow: (range) => direct.mayScanNow(range),
  timestampNow: () => direct.timestampNow(),
  lookUpNow: (lookup) => direct.lookUpNow(lookup),
  lookUpLater: (lookup) => {
    const send = direct.lookUpLater(lookup)
    return send && hold(new Promise(send))
  },
  pages: (range, limit, reverse) => ({ [Symbol.asyncIterator]: () => iterate(direct.pages(range, limit, reverse)) }),
  relyOn: (name, absence) => direct.relyOn(name, absence),
  count: (range, limit, reverse) => run(direct.count(range, limit, reverse)),
  peekKeys: (range, limit) => run(direct.peekKeys(range, limit))
})
