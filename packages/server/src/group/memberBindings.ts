/** The gRPC methods that every member answers itself: the member list, and the calls between members. */
import { type Binding, GrpcCode, makeHealth, unary } from "@reefkv/grpc"
import type { Member } from "@reefkv/scheduler-group"
import { pdpb, services } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { guardBindings } from "../access/guardBindings.ts"
import type { PortAccess } from "../access/PortAccess.ts"
import { libraryOf } from "../store/tikv/clientKinds.ts"
import { raftBindings } from "../store/tikv/raftStreams.ts"
import { defaultTikvLimits } from "../store/tikv/TikvCalls.ts"
import { leaderOf, type MemberPort, noLeaderText } from "./Dispatch.ts"

/** Below the 200 ms after which the Java client gives a call up. */
const TRANSFER_WAIT_MS = 100

export const toPdMember = (
  { address, id, leaderPriority = 0, name }: Member & { readonly leaderPriority?: number },
  scheme: string
): pdpb.Member => {
  const urls = [`${scheme}://${address}`]
  return pdpb.Member.create({ name, memberId: BigInt(id), clientUrls: urls, peerUrls: urls, leaderPriority })
}

export const memberBindings = Effect.fnUntraced(function* (
  { member, run }: MemberPort,
  scheme: string,
  peerAccess: PortAccess
): Effect.fn.Return<ReadonlyArray<Binding>, never, Scope.Scope> {
  const { Group, PD } = services
  const { view } = member
  const header = () => ({ clusterId: member.clusterId(), error: undefined })
  const raft = yield* raftBindings({
    count: () => {},
    parts: {
      get clusterId() {
        return member.clusterId()
      },
      limits: defaultTikvLimits,
      router: {
        storeId: () => view.self.id,
        // Before the replica runs they are dropped, and Raft sends them again.
        onRaftMessages: (messages) => member.router()?.onRaftMessages(messages),
        onSnapshot: (head, chunks, watchBytes) =>
          member.router()?.onSnapshot(head, chunks, watchBytes) ??
          Effect.fail({ _tag: "SnapshotRefused", reason: "the scheduler is starting" })
      }
    }
  })
  // During a transfer no member knows a leader. Clients that hear "no leader" pause for up to a second.
  const afterTransfer = Effect.suspend(() =>
    member.now() === undefined
      ? Effect.andThen(member.confirmed, Effect.timeoutOption(leaderOf(member), TRANSFER_WAIT_MS))
      : Effect.void
  )
  const ofPeers = [
    ...raft,
    unary(Group.methods.Hello, (request, reply) => reply.send(member.hello(request))),
    unary(Group.methods.Join, (request, reply) => {
      run(Effect.map(member.join(request), (response) => reply.send(response)))
    })
  ]
  return [
    ...guardBindings(peerAccess, ofPeers),
    ...makeHealth(["pdpb.PD"]).bindings,
    unary(PD.methods.GetMembers, (_, reply, call) => {
      // A store takes the address at which a list of one was answered for that of the member.
      const knowsGroup = member.router() !== undefined || (member.isStandby() && view.members().length > 1)
      if (!knowsGroup) return reply.fail(GrpcCode.unavailable, noLeaderText(member))
      // Clients trust a member that names itself, so it must have confirmed that it leads.
      run(
        Effect.map(Effect.andThen(afterTransfer, member.confirmed), (term) => {
          const known = view.leader()
          const named = term !== undefined ? view.self : known?.id === view.self.id ? undefined : known
          // client-py keeps a list without a leader, and from then on panics in each attempt to reconnect. client-rust,
          // which has the same user agent, treats that list as an error. Source: `try_connect_leader` in pd/cluster.rs.
          if (named === undefined && libraryOf(call) === "tonic") {
            return reply.fail(GrpcCode.unavailable, noLeaderText(member))
          }
          const leader = named && toPdMember(named, scheme)
          const members = view.members().map((one) => toPdMember(one, scheme))
          reply.send(pdpb.GetMembersResponse.create({ header: header(), members, leader, etcdLeader: leader }))
        })
      )
    }),
    unary(PD.methods.GetClusterInfo, (_, reply) =>
      reply.send(pdpb.GetClusterInfoResponse.create({ header: header(), serviceModes: [pdpb.ServiceMode.PD_SVC_MODE] }))
    )
  ]
})
