/**
 * The calls of etcd's API that change a group's members or its leader. Like all etcd calls, they are dispatched to the
 * leader. They run in the scope of the port instead of the term, because they may end the term. The error texts, by
 * which clients recognise errors, are from etcd's `api/v3rpc/rpctypes/error.go`.
 */
import { addressOf, type Binding, GrpcCode, isAddress, unary } from "@reefkv/rpc"
import type { MemberStatus, SchedulerError } from "@reefkv/scheduler"
import { etcdserverpb, type Method, services } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { LEADER_WAIT_MS, leaderOf, type MemberPort } from "./Dispatch.ts"
import type { Peers } from "./Peers.ts"

interface Status {
  readonly code: number
  readonly message: string
}

const { failedPrecondition, invalidArgument, notFound, unavailable } = GrpcCode
const refuse = (code: number, text: string) => Effect.fail<Status>({ code, message: `etcdserver: ${text}` })
const statusOf = ({ message, reason }: SchedulerError): Status => ({
  code: reason === "unavailable" ? unavailable : failedPrecondition,
  message
})

/** `revision` returns the current etcd revision, for the response headers. */
export const etcdMemberBindings = (
  { member, run }: MemberPort,
  peers: Peers,
  scheme: string,
  revision: () => number
): ReadonlyArray<Binding> => {
  const { Cluster, Maintenance } = services
  const { view } = member
  const header = () => ({
    clusterId: member.clusterId(),
    memberId: BigInt(view.self.id),
    revision: revision(),
    raftTerm: 1
  })
  const toEtcd = ({ address, id, isVoter, name }: MemberStatus) => {
    const urls = [`${scheme}://${address}`]
    return etcdserverpb.Member.create({ id: BigInt(id), name, peerURLs: urls, clientURLs: urls, isLearner: !isVoter })
  }
  const find = (id: bigint) => view.members().find((one) => BigInt(one.id) === id)
  const bind = <Request, Response>(
    method: Method<Request, Response> & { readonly requestStream: false; readonly responseStream: false },
    handler: (request: Request) => Effect.Effect<Response, Status>
  ) =>
    unary(method, (request, reply) => {
      const answer = (result: Result.Result<Response, Status>) =>
        Result.isSuccess(result) ? reply.send(result.success) : reply.fail(result.failure.code, result.failure.message)
      run(Effect.map(Effect.result(handler(request)), answer))
    })

  /** Adds a member. The new scheduler must already be running, because its member id comes from its data directory. */
  const add = Effect.fnUntraced(function* ({ peerURLs }: etcdserverpb.MemberAddRequest) {
    const address = addressOf(peerURLs[0] ?? "")
    if (peerURLs.length !== 1 || !isAddress(address)) {
      return yield* refuse(invalidArgument, "given member URLs are invalid")
    }
    if (view.members().some((one) => one.address === address)) {
      return yield* refuse(failedPrecondition, "Peer URLs already exists")
    }
    yield* Effect.mapError(member.invite(address), statusOf)
    const members = view.members().map(toEtcd)
    return { header: header(), members, member: members[view.members().findIndex((one) => one.address === address)] }
  })

  const remove = Effect.fnUntraced(function* (request: etcdserverpb.MemberRemoveRequest) {
    const found = find(request.id)
    if (found === undefined) return yield* refuse(notFound, "member not found")
    if (found.id !== view.self.id) {
      yield* Effect.mapError(member.remove(found.id), statusOf)
      return { header: header(), members: view.members().map(toEtcd) }
    }
    yield* Effect.mapError(member.stepAside, statusOf)
    const noLeader = { duration: LEADER_WAIT_MS, orElse: () => refuse(unavailable, "no leader") }
    const { address } = yield* Effect.timeoutOrElse(leaderOf(member), noLeader)
    return yield* (yield* peers.channelTo(address)).unary(Cluster.methods.MemberRemove, request, {
      timeoutMs: LEADER_WAIT_MS
    })
  })

  const moveLeader = Effect.fnUntraced(function* ({ targetID }: etcdserverpb.MoveLeaderRequest) {
    const found = find(targetID)
    if (found?.isVoter !== true) return yield* refuse(failedPrecondition, "bad leader transferee")
    yield* Effect.mapError(member.transferLeader(found.id), statusOf)
    return { header: header() }
  })

  return [
    bind(Cluster.methods.MemberAdd, add),
    bind(Cluster.methods.MemberRemove, remove),
    bind(Maintenance.methods.MoveLeader, moveLeader)
  ]
}
