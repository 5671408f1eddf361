/** Requests to a scheduler, for the tests of a group. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { etcdserverpb, metapb } from "@reefkv/wire"
import { Effect } from "effect"

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
export const textOf = (value: Uint8Array): string => new TextDecoder().decode(value)

export const timestamp = (scheduler: SchedulerServiceShape) =>
  Effect.map(scheduler.tso(1), ({ logical, physical }) => (BigInt(physical) << 18n) | BigInt(logical))

export const bootstrap = (scheduler: SchedulerServiceShape) =>
  Effect.flatMap(scheduler.allocId(3), (id) =>
    scheduler.bootstrap(
      metapb.Store.create({ id, address: "store:20160" }),
      metapb.Region.create({
        id: id - 1,
        regionEpoch: { confVer: 1, version: 1 },
        peers: [metapb.Peer.create({ id: id - 2, storeId: id })]
      })
    )
  )

export const put =
  (key: string, value: string, lease = 0n) =>
  (scheduler: SchedulerServiceShape) =>
    Effect.map(
      scheduler.etcd.put(etcdserverpb.PutRequest.create({ key: bytes(key), value: bytes(value), lease })),
      ({ header }) => header!.revision
    )

export const range = (key: string) => (scheduler: SchedulerServiceShape) =>
  scheduler.etcd.range(etcdserverpb.RangeRequest.create({ key: bytes(key) }))

export const get = (key: string) => (scheduler: SchedulerServiceShape) =>
  Effect.map(range(key)(scheduler), ({ kvs }) => kvs[0] && textOf(kvs[0].value))
