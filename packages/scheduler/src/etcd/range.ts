/** etcd's Range: keys of a range at one revision, filtered, sorted and limited. Source: etcd `server/etcdserver/apply.go`. */
import { etcdserverpb, type mvccpb } from "@reefkv/wire"
import { type EtcdRefusal, refuse } from "./EtcdRefusal.ts"
import { rangeOf } from "./KeyRange.ts"
import type { KeyVersions } from "./KeyVersions.ts"

const { DESCEND } = etcdserverpb.RangeRequest_SortOrder
const { CREATE, MOD, VALUE, VERSION } = etcdserverpb.RangeRequest_SortTarget

type Order = (a: mvccpb.KeyValue, b: mvccpb.KeyValue) => number
const orders = new Map<number, Order>([
  [VERSION, (a, b) => a.version - b.version],
  [CREATE, (a, b) => a.createRevision - b.createRevision],
  [MOD, (a, b) => a.modRevision - b.modRevision],
  [VALUE, (a, b) => Buffer.compare(a.value, b.value)]
])

/** Returns a refusal if `revision` is above `newest` or has been compacted. Revision 0 means the newest. */
export const whyNotRevision = (keys: KeyVersions, revision: number, newest: number): EtcdRefusal | undefined => {
  if (revision > newest) return refuse("futureRevision")
  return revision > 0 && revision < keys.compactedRevision ? refuse("compacted") : undefined
}

/**
 * Executes a range request whose revision has passed `whyNotRevision`. `newest` is the newest revision that the caller
 * may read.
 */
export const readRange = (
  keys: KeyVersions,
  request: etcdserverpb.RangeRequest,
  newest: number
): etcdserverpb.RangeResponse => {
  const found = keys.scan(rangeOf(request.key, request.rangeEnd), request.revision > 0 ? request.revision : newest)
  const header = etcdserverpb.ResponseHeader.create({ revision: newest })
  if (request.countOnly) return etcdserverpb.RangeResponse.create({ header, count: found.length })
  const { maxCreateRevision, maxModRevision, minCreateRevision, minModRevision } = request
  let kvs = found.filter(
    ({ createRevision, modRevision }) =>
      (maxModRevision === 0n || modRevision <= maxModRevision) &&
      modRevision >= minModRevision &&
      (maxCreateRevision === 0n || createRevision <= maxCreateRevision) &&
      createRevision >= minCreateRevision
  )
  // The scan is already sorted by key. Any other sort target is sorted ascending, even if the request has no order.
  const order = orders.get(request.sortTarget)
  if (order !== undefined) kvs.sort(order)
  if (request.sortOrder === DESCEND) kvs.reverse()
  const more = request.limit > 0 && kvs.length > request.limit
  if (more) kvs = kvs.slice(0, request.limit)
  if (request.keysOnly) kvs = kvs.map((kv) => ({ ...kv, value: new Uint8Array(0) }))
  return { header, kvs, more, count: found.length }
}
