/**
 * GetMembers and GetClusterInfo, the first calls of every client. The client does not know the cluster id yet, so the
 * request header is not checked. If the leader has no client URL, clients treat that as "no leader" and retry. That is
 * intended until the server has announced its address.
 */

import type { Binding } from "@reefkv/rpc"
import { pdpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { type PdContext, pdUnaryUnchecked } from "./pdCall.ts"

export const memberBindings = (pd: PdContext): ReadonlyArray<Binding> => [
  pdUnaryUnchecked(pd, services.PD.methods.GetMembers, () =>
    Effect.map(pd.scheduler.members, ({ members, leader }) => ({ members: [...members], leader, etcdLeader: leader }))
  ),
  // PD mode: there are no separate services. An empty list would crash client-go v2.0.7.
  pdUnaryUnchecked(pd, services.PD.methods.GetClusterInfo, () =>
    Effect.succeed({ serviceModes: [pdpb.ServiceMode.PD_SVC_MODE] })
  )
]
