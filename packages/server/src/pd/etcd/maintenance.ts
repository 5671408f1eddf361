/**
 * `etcdserverpb.Maintenance` and `etcdserverpb.Auth`: the server's status and alarms for etcd's tools, and the status
 * of authentication, which is never enabled. A Go client with a user name first asks for a token, and continues without
 * a token if the response says that authentication is disabled. All other methods of both services fail with
 * UNIMPLEMENTED.
 */

import { type Binding, GrpcCode, unary } from "@reefkv/rpc"
import { etcdBytesMax, type SchedulerServiceShape } from "@reefkv/scheduler"
import { etcdserverpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { PdContext } from "../pdCall.ts"
import { etcdHeader, etcdUnary } from "./etcdCall.ts"

/** The etcd version whose responses these services imitate. */
export const ETCD_VERSION = "3.5.15"

/** A full server rejects every put, until keys are deleted. */
export const isEtcdFull = ({ etcd }: SchedulerServiceShape): boolean => etcd.liveBytes() >= etcdBytesMax

export const maintenanceBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const { Auth, Maintenance } = services
  const { etcd } = pd.scheduler
  const alarms = (): Array<etcdserverpb.AlarmMember> =>
    isEtcdFull(pd.scheduler) ? [{ memberID: pd.memberId, alarm: etcdserverpb.AlarmType.NOSPACE }] : []
  return [
    etcdUnary(pd, Maintenance.methods.Status, () =>
      Effect.sync(() =>
        etcdserverpb.StatusResponse.create({
          version: ETCD_VERSION,
          dbSize: etcd.liveBytes(),
          dbSizeInUse: etcd.liveBytes(),
          leader: pd.memberId,
          // Report the revision as the Raft index. Like an index, it rises with each change, so tools can compare it
          // between members.
          raftIndex: etcd.revision(),
          raftAppliedIndex: etcd.revision(),
          raftTerm: 1,
          errors: alarms().map(({ memberID }) => `memberID:${memberID} alarm:NOSPACE `)
        })
      )
    ),
    unary(Maintenance.methods.Alarm, ({ action }, reply) => {
      if (action === etcdserverpb.AlarmRequest_AlarmAction.GET) {
        reply.send({ header: etcdHeader(pd, undefined), alarms: alarms() })
      } else {
        reply.fail(
          GrpcCode.unimplemented,
          "alarms cannot be changed: an alarm is active for as long as the server is full"
        )
      }
    }),
    etcdUnary(pd, Auth.methods.AuthStatus, () => Effect.sync(() => etcdserverpb.AuthStatusResponse.create())),
    unary(Auth.methods.Authenticate, (_, reply) => {
      reply.fail(GrpcCode.failedPrecondition, "etcdserver: authentication is not enabled")
    })
  ]
}
