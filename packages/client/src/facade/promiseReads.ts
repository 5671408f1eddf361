/** The reads of the promise API. They keep the process alive while they wait, and count against the event loop's budget. */

import { Effect } from "effect"
import type { Bytes } from "../contract/Bytes.ts"
import { toText } from "../contract/Bytes.ts"
import type { TxnScanOptions } from "../contract/options.ts"
import { copiesOfValues, copyOfValue, keyRequest, keysRequest, scan } from "../txn/reads/effectReads.ts"
import { isResult, type Reader, type ReadRequest, type ReadResult, type ViewReader } from "../txn/reads/Reader.ts"
import type { Snapshot } from "../txn/reads/Snapshot.ts"
import type { AwaitedCalls } from "./AwaitedCalls.ts"
import type { KvSnapshot, Scan } from "./ByteStore.ts"
import { checkOptions } from "./checkOptions.ts"
import { hold, run } from "./idle.ts"
import { localProcess } from "./localProcess.ts"
import { optionNames } from "./optionNames.ts"
import { scanOf } from "./Scan.ts"
import { checkSurplus, refusedSurplus } from "./surplusArguments.ts"

/** Returns the result, or a promise of it if the store has not answered within the call. */
export const readFrom = (reader: Reader, request: ReadRequest): ReadResult | Promise<ReadResult> => {
  let atOnce: ReadResult | Error | undefined
  let later: PromiseWithResolvers<ReadResult> | undefined
  reader.read(request, (outcome) => {
    if (later === undefined) atOnce = outcome
    else if (isResult(outcome)) later.resolve(outcome)
    else later.reject(outcome)
  })
  if (atOnce !== undefined && isResult(atOnce)) return atOnce
  if (atOnce !== undefined) throw atOnce
  later = Promise.withResolvers()
  return hold(later.promise)
}

const called = async <Given, A>(
  reader: Reader,
  given: Given,
  requestOf: (given: Given) => ReadRequest,
  use: (result: ReadResult) => A
): Promise<A> => {
  const reading = readFrom(reader, requestOf(given))
  if (reading instanceof Promise) return use(await reading)
  const delay = localProcess.budget?.onCall()
  if (delay !== undefined) await delay
  return use(reading)
}

const textOfValue = ({ values }: ReadResult): string | undefined => values[0] && toText(values[0])

export const getIn = (reader: Reader, key: Bytes) => called(reader, key, keyRequest, copyOfValue)
export const getStringIn = (reader: Reader, key: Bytes) => called(reader, key, keyRequest, textOfValue)
export const getManyIn = (reader: Reader, keys: Iterable<Bytes>) => called(reader, keys, keysRequest, copiesOfValues)

export const scanIn = (reader: Reader, options: TxnScanOptions | undefined, awaited?: AwaitedCalls): Scan => {
  if (options !== undefined) checkOptions("scan", options, optionNames.txnScan)
  return scanOf(scan(reader, options), awaited)
}

type Surplus = ReadonlyArray<unknown>

export const viewOf = (reader: ViewReader, timestamp: KvSnapshot["timestamp"]): KvSnapshot => ({
  reader,
  timestamp,
  get: (key, ...surplus: Surplus) => refusedSurplus("get", 1, surplus) ?? getIn(reader, key),
  getString: (key, ...surplus: Surplus) => refusedSurplus("getString", 1, surplus) ?? getStringIn(reader, key),
  getMany: (keys, ...surplus: Surplus) => {
    checkSurplus("getMany", 1, surplus)
    return getManyIn(reader, keys)
  },
  scan: (options, ...surplus: Surplus) => {
    checkSurplus("scan", 1, surplus)
    return scanIn(reader, options)
  }
})

const noHold = { release: () => {} }

export const snapshotOf = (snapshot: Snapshot): KvSnapshot => {
  const { get, getMany, getString, reader, scan, timestamp } = viewOf(snapshot.reader, () => run(snapshot.timestamp))
  // Use one literal, because V8 allocates a function literal that is assigned to a property in the old generation.
  return {
    reader,
    timestamp,
    get,
    getString,
    getMany,
    scan,
    leadMs: () => run(snapshot.leadMs ?? Effect.succeed(0)),
    hold: () => snapshot.hold?.() ?? noHold
  }
}

/** Returns a copy of the snapshot, all of whose reads call `read`. */
export const withRead = <View extends KvSnapshot>(snapshot: View, read: Reader["read"]): View => {
  const given = snapshot.reader
  const reader: ViewReader = {
    read,
    timestampNow: () => given.timestampNow(),
    mayHaveLocked: (range) => given.mayHaveLocked(range),
    relyOn: (name, absence) => given.relyOn(name, absence)
  }
  return { ...snapshot, ...viewOf(reader, snapshot.timestamp) }
}
