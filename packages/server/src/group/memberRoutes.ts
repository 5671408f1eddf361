/** The routes that change a group of schedulers. Source: pd `server/api/member.go`. */
import type { GroupMember, NodeRemoval } from "@reefkv/scheduler"
import { Effect, Schema } from "effect"
import { type HttpHandler, type HttpRequest, json } from "../port/HttpServer.ts"
import { idParam, type Route, refuse } from "../port/Routes.ts"
import type { Served } from "./Dispatch.ts"

export const keepAlonePath = "/pd/api/v1/members/keep-alone"

const Properties = Schema.fromJsonString(Schema.Struct({ "leader-priority": Schema.Int.check(Schema.isInt32()) }))
const priorityIn = ({ body }: HttpRequest) =>
  Schema.decodeUnknownEffect(Properties)(Buffer.from(body).toString()).pipe(
    Effect.map((properties) => properties["leader-priority"]),
    Effect.catch(() => refuse(400, 'expected {"leader-priority": N}, where N is an integer'))
  )

const removalJson = ({ address, costs, hasSeat, obstacle, replicas, state, storeIds }: NodeRemoval) =>
  json({ address, state, store_ids: storeIds, replicas, has_seat: hasSeat, costs, ...(obstacle && { obstacle }) })

/** `again` dispatches a request once more, after this member has transferred the leadership. */
export const memberRoutes = (member: GroupMember<Served>, again: HttpHandler): ReadonlyArray<Route> => {
  const { view } = member
  const named = (name: string | undefined) =>
    Effect.suspend(() => {
      const all = view.members()
      const found = all.find((one) => one.name === name)
      const names = all.map((one) => one.name).join(", ")
      return found === undefined
        ? refuse(404, `no member has the name ${JSON.stringify(name)}; the members are ${names}`)
        : Effect.succeed(found.id)
    })
  const remove = (request: HttpRequest) => (id: number) =>
    id === view.self.id
      ? Effect.andThen(member.stepAside, again(request))
      : Effect.as(member.remove(id), json(`removed, pd: ${view.member(id)?.name ?? id}`))
  /**
   * Whether the named member has already been removed. Removing it again succeeds, because the request may be a retry,
   * and because a node leaves the group automatically when its stores are removed.
   */
  const isRemoved = (name: string | undefined) =>
    view.roster.removed.some((one) => one.name === name) && !view.members().some((one) => one.name === name)
  const moved = json("The leadership is transferred.")
  return [
    /** Removes the named member from the group, and the member exits. A leader first transfers its leadership. */
    {
      method: "DELETE",
      path: "/pd/api/v1/members/name/:name",
      handler: (request, { name }) =>
        isRemoved(name) ? Effect.succeed(json(`removed, pd: ${name}`)) : Effect.flatMap(named(name), remove(request))
    },
    /** Removes the member with this id from the scheduler group. */
    {
      method: "DELETE",
      path: "/pd/api/v1/members/id/:id",
      handler: (request, { id }) => Effect.flatMap(idParam("the member id", id), remove(request))
    },
    /** The consequences of removing this node, the reason why that would be refused, or the removal's progress. */
    {
      method: "GET",
      path: "/pd/api/v1/members/node/:address",
      handler: (_request, { address = "" }) => Effect.map(member.nodeRemoval(address), removalJson)
    },
    /** Begins to remove a node, with its stores and its seat in the scheduler group. The request is safe to repeat. */
    {
      method: "DELETE",
      path: "/pd/api/v1/members/node/:address",
      handler: (_request, { address = "" }) => Effect.map(member.removeNode(address), removalJson)
    },
    /** Sets `{"leader-priority": N}` for a member; the default is 0. The voter with the highest priority leads. */
    {
      method: "POST",
      path: "/pd/api/v1/members/name/:name",
      handler: Effect.fnUntraced(function* (request, { name }) {
        const id = yield* named(name)
        yield* member.setLeaderPriority(id, yield* priorityIn(request))
        return json("success")
      })
    },
    /** Transfers the leadership of the scheduler group to another voter. */
    { method: "POST", path: "/pd/api/v1/leader/resign", handler: () => Effect.as(member.transferLeader(), moved) },
    /** Transfers the leadership of the scheduler group to the named member. */
    {
      method: "POST",
      path: "/pd/api/v1/leader/transfer/:name",
      handler: (_request, { name }) => Effect.as(Effect.flatMap(named(name), member.transferLeader), moved)
    },
    /** Makes the receiving member the group's only one. This is unsafe, and only for a permanently lost majority. */
    {
      method: "POST",
      path: "/pd/api/v1/members/keep-alone",
      handler: () => Effect.as(member.keepAlone, json(`${view.self.name} is the only member.`))
    }
  ]
}
