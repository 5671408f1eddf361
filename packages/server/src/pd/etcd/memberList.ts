/** `etcdserverpb.Cluster/MemberList`, from which a Go client takes its endpoints. */

import type { Binding } from "@reefkv/rpc"
import { schedulerError } from "@reefkv/scheduler"
import { etcdserverpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { PdContext } from "../pdCall.ts"
import { etcdUnary } from "./etcdCall.ts"

export const memberListBinding = (pd: PdContext): Binding =>
  etcdUnary(pd, services.Cluster.methods.MemberList, () =>
    Effect.flatMap(pd.scheduler.members, ({ learnerIds = [], members }) => {
      // The client replaces its endpoints with these URLs. With an empty list it could not connect any more.
      if (members.every((member) => member.clientUrls.length === 0)) {
        return Effect.fail(schedulerError("unavailable", "the member's client URLs are not known yet"))
      }
      return Effect.succeed(
        etcdserverpb.MemberListResponse.create({
          members: members.map((member) =>
            etcdserverpb.Member.create({
              id: member.memberId,
              // etcd clients read an empty name as "not started".
              name: member.name === "" ? `pd-${member.memberId}` : member.name,
              peerURLs: [...member.peerUrls],
              clientURLs: [...member.clientUrls],
              isLearner: learnerIds.includes(member.memberId)
            })
          )
        })
      )
    })
  )
