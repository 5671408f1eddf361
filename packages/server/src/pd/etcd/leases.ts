/**
 * etcd's leases: `etcdserverpb.Lease`. A renewal of an unknown lease is answered with TTL 0. An error would end the
 * stream, which also renews all other leases of the client.
 */

import { type Binding, bidi } from "@reefkv/rpc"
import { schedulerError } from "@reefkv/scheduler"
import { etcdserverpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { orderedStream } from "../OrderedStream.ts"
import type { PdContext } from "../pdCall.ts"
import { etcdHeader, etcdUnary } from "./etcdCall.ts"

export const leaseBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const { etcd } = pd.scheduler
  const { methods } = services.Lease
  const renew = ({ id }: etcdserverpb.LeaseKeepAliveRequest) =>
    Effect.suspend(() => {
      // Take the revision before the renewal. If the lease is revoked concurrently, a later revision would make the
      // client believe that the lease still existed at that revision.
      const header = etcdHeader(pd, undefined)
      return Effect.map(etcd.leaseRenew(id), (ttl) => etcdserverpb.LeaseKeepAliveResponse.create({ header, id, ttl }))
    }).pipe(Effect.catchTag("EtcdRefusal", ({ reason }) => Effect.fail(schedulerError("unavailable", reason))))
  return [
    etcdUnary(pd, methods.LeaseGrant, etcd.leaseGrant),
    etcdUnary(pd, methods.LeaseRevoke, ({ id }) => etcd.leaseRevoke(id)),
    etcdUnary(pd, methods.LeaseTimeToLive, etcd.leaseTimeToLive),
    etcdUnary(pd, methods.LeaseLeases, () =>
      Effect.sync(() => etcdserverpb.LeaseLeasesResponse.create({ leases: etcd.leases().map((id) => ({ id })) }))
    ),
    bidi(methods.LeaseKeepAlive, (sink, flow) =>
      orderedStream<etcdserverpb.LeaseKeepAliveRequest, etcdserverpb.LeaseKeepAliveResponse>(
        pd,
        {
          check: () => undefined,
          batchSize: (waiting) => waiting.length,
          answer: (batch) => Effect.forEach(batch, renew)
        },
        sink,
        flow
      )
    )
  ]
}
