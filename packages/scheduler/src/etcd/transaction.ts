/**
 * Runs an etcd transaction within the open transaction of KeyVersions, in three steps:
 *
 * 1. `planTxn` evaluates the comparisons, which choose the operations.
 * 2. `whyNotPlan` checks these operations.
 * 3. `applyPlan` executes them, and cannot fail.
 *
 * All comparisons, including those of nested transactions, read the state before the transaction. Each operation sees
 * the changes of the operations before it. A single put or delete is a transaction with one operation. Source: etcd
 * `server/etcdserver/apply.go`.
 */
import { etcdserverpb, mvccpb } from "@reefkv/wire"
import { type EtcdRefusal, refuse } from "./EtcdRefusal.ts"
import { nameOf, rangeOf } from "./KeyRange.ts"
import type { KeyVersions } from "./KeyVersions.ts"
import { readRange, whyNotRevision } from "./range.ts"

interface Step {
  readonly request: NonNullable<etcdserverpb.RequestOp["request"]>
  /** The plan of a nested transaction, if the request is one. */
  readonly inner: Plan | undefined
}
export interface Plan {
  readonly succeeded: boolean
  readonly steps: ReadonlyArray<Step>
}

export const planTxn = (keys: KeyVersions, { compare, failure, success }: etcdserverpb.TxnRequest): Plan => {
  const succeeded = compare.every((one) => holds(keys, one))
  const steps = (succeeded ? success : failure).flatMap(({ request }): Array<Step> => {
    if (request === undefined) return []
    return [{ request, inner: request.case === "requestTxn" ? planTxn(keys, request.value) : undefined }]
  })
  return { succeeded, steps }
}

/** Compares the key, or every key of a range. A missing key has version, revisions and lease 0, and no value. */
const holds = (keys: KeyVersions, compare: etcdserverpb.Compare): boolean => {
  const found = keys.scan(rangeOf(compare.key, compare.rangeEnd), keys.openRevision)
  if (found.length > 0) return found.every((kv) => fits(compare, kv))
  return compare.target !== etcdserverpb.Compare_CompareTarget.VALUE && fits(compare, mvccpb.KeyValue.create())
}
const fits = (compare: etcdserverpb.Compare, kv: mvccpb.KeyValue): boolean => {
  const order = orderOf(compare, kv)
  switch (compare.result) {
    case etcdserverpb.Compare_CompareResult.EQUAL:
      return order === 0
    case etcdserverpb.Compare_CompareResult.NOT_EQUAL:
      return order !== 0
    case etcdserverpb.Compare_CompareResult.GREATER:
      return order > 0
    case etcdserverpb.Compare_CompareResult.LESS:
      return order < 0
    default:
      return true
  }
}
/**
 * Compares a field of the key with the value in `compare`. The result is negative if the key's field is smaller. A
 * number that `compare` omits counts as 0.
 */
const orderOf = ({ target, targetUnion }: etcdserverpb.Compare, kv: mvccpb.KeyValue): number => {
  if (target === etcdserverpb.Compare_CompareTarget.VALUE) {
    return Buffer.compare(kv.value, targetUnion?.case === "value" ? targetUnion.value : new Uint8Array(0))
  }
  const found = numberOf(target, kv)
  const wanted = typeof targetUnion?.value === "bigint" ? targetUnion.value : 0n
  return found < wanted ? -1 : Number(found > wanted)
}
const numberOf = (target: etcdserverpb.Compare_CompareTarget, kv: mvccpb.KeyValue): number | bigint => {
  switch (target) {
    case etcdserverpb.Compare_CompareTarget.VERSION:
      return kv.version
    case etcdserverpb.Compare_CompareTarget.CREATE:
      return kv.createRevision
    case etcdserverpb.Compare_CompareTarget.MOD:
      return kv.modRevision
    case etcdserverpb.Compare_CompareTarget.LEASE:
      return kv.lease
    default:
      return 0
  }
}

/**
 * Returns a refusal if an operation of the plan cannot be executed. All puts are checked before any range request, as
 * in etcd.
 */
export const whyNotPlan = (
  keys: KeyVersions,
  hasLease: (id: bigint) => boolean,
  plan: Plan
): EtcdRefusal | undefined => {
  const requests = requestsOf(plan)
  for (const request of requests) {
    if (request.case !== "requestPut") continue
    const { ignoreLease, ignoreValue, key, lease } = request.value
    if ((ignoreLease || ignoreValue) && keys.at(nameOf(key), keys.openRevision) === undefined)
      return refuse("keyNotFound")
    if (lease !== 0n && !hasLease(lease)) return refuse("leaseNotFound")
  }
  for (const request of requests) {
    if (request.case !== "requestRange") continue
    const refusal = whyNotRevision(keys, request.value.revision, keys.openRevision)
    if (refusal !== undefined) return refusal
  }
  return undefined
}
/**
 * Refuses a transaction whose range requests would return more than `bytesMax` in total. A single range request needs
 * no check, because it returns at most all the server's data, but a transaction can read that data many times. The
 * sizes are measured before the transaction's own writes, which add little.
 */
export const whyNotResponse = (keys: KeyVersions, plan: Plan, bytesMax: number): EtcdRefusal | undefined => {
  const ranges = requestsOf(plan).flatMap((request) => (request.case === "requestRange" ? [request.value] : []))
  if (ranges.length < 2) return undefined
  let bytes = 0
  for (const range of ranges) {
    for (const { key, value } of readRange(keys, range, keys.openRevision).kvs) bytes += key.length + value.length
    if (bytes > bytesMax) return refuse("responseTooLarge")
  }
  return undefined
}
const requestsOf = (plan: Plan): ReadonlyArray<Step["request"]> =>
  plan.steps.flatMap(({ inner, request }) => (inner === undefined ? [request] : requestsOf(inner)))

export const hasPut = (plan: Plan): boolean => requestsOf(plan).some((request) => request.case === "requestPut")

/**
 * Executes the plan. The header of each operation's response contains only the revision. The header of a nested
 * transaction is empty, as in etcd.
 */
export const applyPlan = (keys: KeyVersions, { steps, succeeded }: Plan): etcdserverpb.TxnResponse => ({
  header: etcdserverpb.ResponseHeader.create(),
  succeeded,
  responses: steps.map((step) => ({ response: applyStep(keys, step) }))
})
const applyStep = (keys: KeyVersions, { inner, request }: Step): NonNullable<etcdserverpb.ResponseOp["response"]> => {
  switch (request.case) {
    case "requestRange":
      return { case: "responseRange", value: readRange(keys, request.value, keys.openRevision) }
    case "requestPut":
      return { case: "responsePut", value: put(keys, request.value) }
    case "requestDeleteRange":
      return { case: "responseDeleteRange", value: deleteRange(keys, request.value) }
    case "requestTxn":
      if (inner === undefined) throw new Error("etcd: an inner transaction has no plan")
      return { case: "responseTxn", value: applyPlan(keys, inner) }
  }
}

const put = (keys: KeyVersions, request: etcdserverpb.PutRequest): etcdserverpb.PutResponse => {
  const before = keys.at(nameOf(request.key), keys.openRevision)
  // Copy the key and the value, because the request's arrays are views of a network frame.
  const value = request.ignoreValue ? before?.value : new Uint8Array(request.value)
  const lease = request.ignoreLease ? before?.lease : request.lease
  if (value === undefined || lease === undefined) throw new Error("etcd: a put of an unknown key was not checked")
  keys.put(new Uint8Array(request.key), value, lease)
  return { header: headerOf(keys), prevKv: request.prevKv ? before : undefined }
}
const deleteRange = (keys: KeyVersions, request: etcdserverpb.DeleteRangeRequest): etcdserverpb.DeleteRangeResponse => {
  const deleted = keys.delete(rangeOf(request.key, request.rangeEnd))
  return { header: headerOf(keys), deleted: deleted.length, prevKvs: request.prevKv ? [...deleted] : [] }
}
const headerOf = (keys: KeyVersions): etcdserverpb.ResponseHeader =>
  etcdserverpb.ResponseHeader.create({ revision: keys.openRevision })
