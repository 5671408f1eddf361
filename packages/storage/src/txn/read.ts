/**
 * KvRead is a ReefKV extension that reads keys, a range, and the rows that index entries point to, all in one
 * synchronous step. It returns the same data as KvGet and KvScan at the same timestamp. It never waits. Instead it
 * omits anything that is locked, is being committed, is too large, or is not under a lease of this store, and the
 * client reads that with the other commands. A read that asks for a turn waits before this command (runner/TurnCalls.ts).
 *
 * The store can obtain the timestamp for the client. Simply reading the newest state would not be equivalent, because a
 * commit with a calculated timestamp can still arrive, and be ordered before data that the client has already seen on
 * another store.
 */

import type { Reservation } from "@reefkv/wire"
import {
  EMPTY,
  type KeyRange,
  kvrpcpb,
  PairPage,
  PairsField,
  prefixEnd,
  services,
  slabJoin,
  TIMESTAMP_MAX,
  withEncodedList
} from "@reefkv/wire"
import type { Command, Environment } from "../command/Command.ts"
import type { LeaseReads } from "../command/LeaseReads.ts"
import { askedRange, type Needs } from "../command/Needs.ts"
import { FoundPairs } from "../mvcc/FoundPairs.ts"
import { aborted, KeyFailure, orKeyError } from "../mvcc/KeyFailure.ts"
import { type MvccKey, mvccKey } from "../mvcc/MvccKey.ts"
import { MvccReader } from "../mvcc/MvccReader.ts"
import { readerOfKeys } from "../mvcc/PagedReader.ts"
import { ReplyPairs } from "../mvcc/ReplyPairs.ts"
import { findKey, type MvccRead, readKey, readOf } from "../mvcc/read.ts"
import { PageFill } from "../region/PageFill.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { refusalOfRead } from "./checks.ts"
import { planScan } from "./scan.ts"

const { KeyError, KvPair, ReadResponse, ScanRequest } = kvrpcpb

/** The maximum number of keys in a request, and the maximum `limit`. */
export const readKeysMax = 2_048

const declined = ReadResponse.create()
const failed = (error: kvrpcpb.KeyError): kvrpcpb.ReadResponse => ReadResponse.create({ error })

interface Reply extends kvrpcpb.ReadResponse {
  values: Array<Uint8Array>
  absent: Array<number>
  cut: kvrpcpb.PageCut | undefined
}

export const kvRead: Command<kvrpcpb.ReadRequest, kvrpcpb.ReadResponse> = {
  method: services.Tikv.methods.KvRead,
  // An index entry can point to any key with `rowPrefix`, so the request needs read access to that whole prefix.
  needs: (request) => {
    const { keys, rowPrefix } = request
    const rows = rowPrefix.length === 0 ? [] : [{ start: rowPrefix, end: prefixEnd(rowPrefix) }]
    // A client may take or end a turn only at a key that it could lock.
    const limitReserved: Needs["limitReserved"] = (mayWrite) => {
      request.takesTurn &&= mayWrite({ keys: keys.slice(0, 1) })
      request.endsTurn &&= mayWrite({ keys })
    }
    return { right: "read", keys, ranges: [...rangesOf(request), ...rows], limitReserved }
  },
  shown: (request, reply) => ({ keys: [...request.keys, ...rowKeysOf(request, reply)], ranges: rangesOf(request) }),
  regionError: (regionError) => ReadResponse.create({ regionError }),
  refused: (abort) => failed(KeyError.create({ abort })),
  plan: (request, env, reservation) => ({
    type: "lease",
    declined,
    reply: (store) => orKeyError(() => answer(request, env, store, reservation), failed)
  })
}

const rangesOf = (request: kvrpcpb.ReadRequest): ReadonlyArray<KeyRange> =>
  request.limit === 0 ? [] : [askedRange(request, request.reverse)]

const rowKeysOf = (
  { limit, rowPrefix }: kvrpcpb.ReadRequest,
  reply: kvrpcpb.ReadResponse
): ReadonlyArray<Uint8Array> => {
  const keys: Array<Uint8Array> = []
  if (rowPrefix.length === 0) return keys
  const { absent, values } = reply
  const page = PairPage.ofReply(reply)
  for (let i = 0; i < page.length; i++) keys.push(slabJoin(rowPrefix, page.value(i)))
  if (limit === 0 && values[0] !== undefined && !absent.includes(0)) keys.push(slabJoin(rowPrefix, values[0]))
  return keys
}

/** Validates the request. Throws KeyFailure. */
const checkForm = ({ endKey, keys, limit, reverse, rowPrefix, startKey, version }: kvrpcpb.ReadRequest): void => {
  if (limit === 0 && (reverse || startKey.length + endKey.length > 0))
    throw aborted("the range of a read needs a limit")
  if (limit === 0 && keys.length === 0) throw aborted("a read needs a key or a range")
  const count = Math.max(limit, keys.length)
  if (count > readKeysMax) throw aborted(`a read can ask for up to ${readKeysMax} keys, this one asks for ${count}`)
  if (version === TIMESTAMP_MAX && (limit > 0 || keys.length > 1 || rowPrefix.length > 0))
    throw aborted("only a single key can be read without a timestamp")
}

const answer = (
  request: kvrpcpb.ReadRequest,
  env: Environment,
  store: LeaseReads,
  reservation: Reservation | undefined
): kvrpcpb.ReadResponse => {
  checkForm(request)
  const { context, keys, limit, rowPrefix } = request
  // Take the timestamp before checking the leases, so that no later leader can have committed below it.
  const version = request.version === 0n ? store.timestamp() : request.version
  if (version === undefined) return declined
  const named = rowPrefix.length === 0 ? keys : [...keys, rowPrefix]
  const refusal = named.length === 0 ? undefined : refusalOfRead(env, context, named, version)
  if (refusal !== undefined) return failed(refusal)
  const read = readOf(context, version)
  const budget = new ReplyBudget(env.config.replyMaxBytes, reservation)
  const reply: Reply = {
    regionError: undefined,
    error: undefined,
    version,
    pairs: [],
    values: [],
    absent: [],
    cut: undefined,
    takenTs: 0n,
    hasTurn: false,
    waitedMs: 0
  }
  // The most common read has its own function, so that V8 does not compile the code of all other reads into it.
  if (limit === 0 && keys.length === 1 && rowPrefix.length === 0 && version !== TIMESTAMP_MAX)
    return withOneValue(reply, mvccKey(keys[0]!), store, read, budget)
  return withAllParts(reply, request, env, store, read, budget)
}

const withOneValue = (reply: Reply, key: MvccKey, store: LeaseReads, read: MvccRead, budget: ReplyBudget): Reply => {
  const { view } = store.readable([key], read.ts)
  if (view === undefined) return reply
  try {
    const found = readKey(new MvccReader(view), key, read)
    if (!(found === undefined ? budget.take(EMPTY, EMPTY) : budget.take(key.user, found.value))) return reply
    if (found === undefined) reply.absent = [0]
    reply.values = [found?.value ?? EMPTY]
  } catch (error) {
    if (!(error instanceof KeyFailure)) throw error
  }
  return reply
}

const withAllParts = (
  reply: Reply,
  request: kvrpcpb.ReadRequest,
  env: Environment,
  store: LeaseReads,
  read: MvccRead,
  budget: ReplyBudget
): kvrpcpb.ReadResponse => {
  const { context, endKey, keys, limit, page, reverse, rowPrefix, startKey } = request
  const { version } = reply
  if (limit > 0) {
    const pairs = new ReplyPairs(budget, reverse ? "reverse" : "forward", PairsField.read, page)
    const scan = planScan(ScanRequest.create({ context, startKey, endKey, limit, reverse, version }), env, pairs)
    if (scan.type === "answer") return ReadResponse.create({ error: scan.reply.error })
    if (scan.type !== "walk" || !store.walk(scan, version) || pairs.hasErrors)
      return request.version === 0n ? ReadResponse.create({ takenTs: version }) : declined
    withEncodedList(reply, "pairs", pairs.list())
    reply.cut = pairs.fill.cut
  }
  const fill = new PageFill(page)
  if (addValues(reply, keys, store, read, new FoundPairs(budget, fill)) && !fill.isFull && rowPrefix.length > 0) {
    const rows = rowKeysOf(request, reply)
    if (rows.length > 0 && refusalOfRead(env, context, rows, version) === undefined)
      addValues(reply, rows, store, read, new FoundPairs(budget, fill))
  }
  return reply
}

/**
 * Adds the values of the keys to the reply. Returns false if some were left out. Arrays are built with loops here and
 * in the engines, because an optimized `map` in V8 returns a different kind of array, which makes V8 recompile every
 * function that receives it.
 */
const addValues = (
  reply: Reply,
  users: ReadonlyArray<Uint8Array>,
  store: LeaseReads,
  read: MvccRead,
  found: FoundPairs
): boolean => {
  const keys: Array<MvccKey> = []
  for (let i = 0; i < users.length; i++) keys.push(mvccKey(users[i]!))
  const { count, view } = store.readable(keys, read.ts)
  if (view === undefined) return keys.length === 0
  // A read without a timestamp cannot ignore any lock, because its transaction may already have committed at its
  // primary key.
  if (read.ts === TIMESTAMP_MAX && view.get("lock", keys[0]!.stored) !== undefined) return false
  // The engine normally caches a key's version on its second read. The plain reader caches it at once, which helps the
  // commit of a transaction that has read a single key.
  const isKept = count === 1 && reply.values.length === 0 && read.ts !== TIMESTAMP_MAX
  const reader = isKept ? new MvccReader(view) : readerOfKeys(view, count < keys.length ? keys.slice(0, count) : keys)
  try {
    for (let i = 0; i < count; i++) if (!addValue(found, reader, keys[i]!, read)) break
  } catch (error) {
    if (error instanceof KeyFailure) return false
    throw error
  }
  if (!found.readValues(view)) return false
  for (let i = 0; i < found.pairs.length; i++) {
    const pair = found.pairs[i]!
    if (pair === absentPair) reply.absent.push(reply.values.length)
    reply.values.push(pair.value)
  }
  return found.pairs.length === keys.length
}

const absentPair = KvPair.create()

const addValue = (found: FoundPairs, reader: MvccReader, key: MvccKey, read: MvccRead): boolean => {
  const one = findKey(reader, key, read)
  if (one === undefined) return found.add(absentPair)
  return "value" in one
    ? found.add({ error: undefined, key: key.user, value: one.value, commitTs: 0n })
    : found.addPut(reader.view, key, one.write, 0n)
}
