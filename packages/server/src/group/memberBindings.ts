/** The gRPC methods that every member answers itself: the member list, and the calls between members. */
import { type Binding, GrpcCode, makeHealth, unary } from "@reefkv/rpc"
import type { Member } from "@reefkv/scheduler"
import { pdpb, services } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { guardBindings } from "../access/guardBindings.ts"
import type { PortAccess } from "../access/PortAccess.ts"
import { libraryOf } from "../store/tikv/clientKinds.ts"
import { raftBindings } from "../store/tikv/raftStreams.ts"
import { defaultTikvLimits } from "../store/tikv/TikvCalls.ts"
import { leaderOf, type MemberPort, noLeaderText } from "./Dispatch.ts"
import type { RustClients } from "./RustClients.ts"

/**
 * How long GetMembers waits for a leader transfer to end. This is less than the Java client's call timeout of 200 ms.
 */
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
  peerAccess: PortAccess,
  rustClients?: RustClients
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
        // Messages that arrive before the replica runs are dropped. Raft sends them again.
        onRaftMessages: (messages) => member.router()?.onRaftMessages(messages),
        onSnapshot: (head, chunks, watchBytes) =>
          member.router()?.onSnapshot(head, chunks, watchBytes) ??
          Effect.fail({ _tag: "SnapshotRefused", reason: "the scheduler is starting" })
      }
    }
  })
  // Wait briefly for a leader transfer to end, because no member knows a leader meanwhile. A client that is told "no
  // leader" backs off for up to a second.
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
      // Refuse until this process knows the group. If it answered with a list of one member, a store would assume that
      // this process is that member.
      const knowsGroup = member.router() !== undefined || (member.isStandby() && view.members().length > 1)
      if (!knowsGroup) return reply.fail(GrpcCode.unavailable, noLeaderText(member))
      // Clients trust a member that names itself as the leader, so the member must first confirm that it still leads.
      const find = Effect.map(Effect.andThen(afterTransfer, member.confirmed), (term) => {
        const known = view.leader()
        return term !== undefined ? view.self : known?.id === view.self.id ? undefined : known
      })
      run(
        Effect.map(rustClients?.leaderFor(call, find) ?? find, (named) => {
          // Send an error to tonic clients instead of a member list without a leader. client-py would keep such a list,
          // and then panic in each attempt to reconnect. client-rust has the same user agent, and treats such a list as
          // an error anyway. Source: `try_connect_leader` in pd/cluster.rs.
          if (named === undefined && libraryOf(call) === "tonic") {
            const why = rustClients?.hasRetired() ? "the scheduler is stopping" : noLeaderText(member)
            return reply.fail(GrpcCode.unavailable, why)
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
