/**
 * The on-disk format of one etcd revision: a `WatchResponse` whose only field is the events of that revision's
 * transaction. When some of the revision's versions are compacted, the record is written again without them.
 */
import { decode, encode, etcdserverpb, mvccpb } from "@reefkv/wire"

export const isTombstone = (version: mvccpb.KeyValue): boolean => version.version === 0

export const encodeChanges = (changes: ReadonlyArray<mvccpb.KeyValue>): Uint8Array => {
  const { DELETE, PUT } = mvccpb.Event_EventType
  const events = changes.map((kv) => mvccpb.Event.create({ type: isTombstone(kv) ? DELETE : PUT, kv }))
  return encode(etcdserverpb.WatchResponse, etcdserverpb.WatchResponse.create({ events }))
}

/**
 * Decodes a record. Throws if an event has no key, because the scheduler must not start with only some of its etcd
 * keys.
 */
export const decodeChanges = (record: Uint8Array): ReadonlyArray<mvccpb.KeyValue> =>
  decode(etcdserverpb.WatchResponse, record).events.map(({ kv }) => {
    if (kv === undefined || kv.key.length === 0)
      throw new Error("a record of etcd's changes has an event without a key")
    return kv
  })
