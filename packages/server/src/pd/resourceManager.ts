/**
 * `resource_manager.ResourceManager` on the PD port. TiDB asks for the group `default` before its first request to a store, and
 * stops without an answer. Go clients ask for tokens of the groups that they use. Errors are gRPC statuses, as in PD. There is no
 * cluster id to check, because the requests have none.
 */

import { type Binding, bidi, GrpcCode, unary } from "@reefkv/rpc"
import { keyspaceIdOf, type ResourceGroups, schedulerError } from "@reefkv/scheduler"
import { type resource_manager, services } from "@reefkv/wire"
import { Effect } from "effect"
import { answerEtcd } from "./etcd/etcdCall.ts"
import { orderedStream } from "./OrderedStream.ts"
import type { PdContext } from "./pdCall.ts"

/** The most resource groups in one token request. TiDB asks for all groups of one client in a single request. */
const REQUESTS_MAX = 10_000

/** What `put` returns. Clients show the text to people. */
const done = { error: undefined, body: "Success!" }

const whyNotTokens = ({ requests }: resource_manager.TokenBucketsRequest): string | undefined => {
  if (requests.length > REQUESTS_MAX)
    return `a request for ${requests.length} groups exceeds the limit of ${REQUESTS_MAX}`
  for (const { isBackground, isTiflash, request, resourceGroupName } of requests) {
    if (isBackground && isTiflash) return "a request cannot be for background tasks and for TiFlash"
    const items = request?.case === "ruItems" ? request.value.requestRU : []
    const wrong = items.find(({ value }) => !Number.isFinite(value) || value < 0)
    if (wrong !== undefined) return `group ${resourceGroupName}: ${wrong.value} is not a number of tokens`
  }
  return undefined
}

export const resourceManagerBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const groups = pd.scheduler.resourceGroups
  const { methods } = services.ResourceManager
  const put = (change: ResourceGroups["add"]) => (group: resource_manager.ResourceGroup | undefined) =>
    group === undefined
      ? Effect.fail(schedulerError("refused", "the request has no resource group"))
      : Effect.as(
          Effect.flatMap(keyspaceIdOf(group.keyspaceId), (id) => change(id, group)),
          done
        )
  const add = put(groups.add)
  const modify = put(groups.modify)
  return [
    unary(methods.ListResourceGroups, ({ keyspaceId, withRuStats }, reply) =>
      answerEtcd(
        pd,
        reply,
        Effect.flatMap(keyspaceIdOf(keyspaceId), (id) => groups.list(id, { withUsage: withRuStats })).pipe(
          Effect.map((found) => ({ error: undefined, groups: found }))
        )
      )
    ),
    unary(methods.GetResourceGroup, ({ keyspaceId, resourceGroupName, withRuStats }, reply) =>
      answerEtcd(
        pd,
        reply,
        Effect.flatMap(keyspaceIdOf(keyspaceId), (id) =>
          groups.get(id, resourceGroupName, { withUsage: withRuStats })
        ).pipe(Effect.map((group) => ({ error: undefined, group })))
      )
    ),
    unary(methods.AddResourceGroup, ({ group }, reply) => answerEtcd(pd, reply, add(group))),
    unary(methods.ModifyResourceGroup, ({ group }, reply) => answerEtcd(pd, reply, modify(group))),
    unary(methods.DeleteResourceGroup, ({ keyspaceId, resourceGroupName }, reply) =>
      answerEtcd(
        pd,
        reply,
        Effect.flatMap(keyspaceIdOf(keyspaceId), (id) => Effect.as(groups.remove(id, resourceGroupName), done))
      )
    ),
    bidi(methods.AcquireTokenBuckets, (sink, flow) =>
      orderedStream<resource_manager.TokenBucketsRequest, resource_manager.TokenBucketsResponse>(
        pd,
        {
          check: (request) => {
            const wrong = whyNotTokens(request)
            return wrong === undefined ? undefined : { code: GrpcCode.invalidArgument, message: wrong }
          },
          batchSize: () => 1,
          answer: (batch) =>
            Effect.forEach(batch, groups.acquire).pipe(
              Effect.catchTag("EtcdRefusal", ({ reason }) =>
                Effect.fail(schedulerError("unavailable", `the resource groups could not be read: ${reason}`))
              )
            )
        },
        sink,
        flow
      )
    )
  ]
}
