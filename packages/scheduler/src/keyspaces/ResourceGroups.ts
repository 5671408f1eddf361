/**
 * Resource groups: named budgets that TiDB assigns to its users and sessions. Each keyspace has its own groups. These
 * always include `default`, which has no limit until it is changed.
 *
 * Each group is stored as an etcd key, because clients watch these keys. The consumption of each group is stored in a
 * record of the scheduler, which is written at intervals: a crash loses the last minute, as in PD. Tokens do not
 * survive a restart.
 *
 * Source: pd `pkg/mcs/resourcemanager/server/keyspace_manager.go`, `pkg/utils/keypath`.
 */

import { decode, encode, etcdserverpb, resource_manager } from "@reefkv/wire"
import { Clock, Effect, Semaphore } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { EtcdRefusal } from "../etcd/EtcdRefusal.ts"
import type { EtcdService } from "../etcd/EtcdService.ts"
import { prefixRequest } from "../etcd/KeyRange.ts"
import type { Records } from "../records/Records.ts"
import { nullKeyspaceId } from "./Keyspaces.ts"
import { TokenBucket } from "./TokenBucket.ts"

const DEFAULT_GROUP = "default"
const NAME_BYTES_MAX = 32
const PRIORITY_MAX = 16
const USAGE_WRITTEN_EVERY_MS = 60_000

const { Consumption, GroupMode, ResourceGroup } = resource_manager

/** A keyspace's `default` group until a client changes it. As in PD, it has no limit and medium priority. */
const defaultGroup = ResourceGroup.create({
  name: DEFAULT_GROUP,
  mode: GroupMode.RUMode,
  rUSettings: { rU: { settings: { fillRate: 2 ** 31 - 1, burstLimit: -1, maxTokens: 0 }, tokens: 0 } },
  priority: 8
})

type Answer<A> = Effect.Effect<A, EtcdRefusal | SchedulerError>

export interface ResourceGroups {
  /** Returns the keyspace's groups, sorted by name. `withUsage` adds each group's consumption. */
  list(keyspaceId: number, options: { readonly withUsage: boolean }): Answer<Array<resource_manager.ResourceGroup>>
  get(
    keyspaceId: number,
    name: string,
    options: { readonly withUsage: boolean }
  ): Answer<resource_manager.ResourceGroup>
  /**
   * Creates a group. An existing group with the same name is replaced, so that a client can retry a request that got no
   * answer.
   */
  add(keyspaceId: number, group: resource_manager.ResourceGroup): Answer<void>
  modify(keyspaceId: number, group: resource_manager.ResourceGroup): Answer<void>
  remove(keyspaceId: number, name: string): Answer<void>
  /** Notes what the client has consumed, and grants tokens. Groups that do not exist are left out of the answer. */
  acquire(request: resource_manager.TokenBucketsRequest): Answer<resource_manager.TokenBucketsResponse>
}

/** Returns the keyspace id of a request, or `nullKeyspaceId` for older clients, which name no keyspace. */
export const keyspaceIdOf = (
  named: resource_manager.KeyspaceIDValue | undefined
): Effect.Effect<number, SchedulerError> =>
  named?.keyspace?.case === "keyspaceIdentity"
    ? refuse("name the keyspace by its id; keyspace identities are not supported")
    : Effect.succeed(named?.keyspace?.value ?? nullKeyspaceId)

const refuse = (message: string) => Effect.fail(schedulerError("refused", message))
/** The error has the same text as in PD. */
const notFound = (name: string) =>
  Effect.fail(
    schedulerError("notFound", `[PD:resourcemanager:ErrGroupNotExists]the ${name} resource group does not exist`)
  )

const utf8 = new TextEncoder()
const prefixOf = (keyspaceId: number): string =>
  keyspaceId === nullKeyspaceId ? "resource_group/settings/" : `resource_group/keyspace/settings/${keyspaceId}/`
const usageKey = (keyspaceId: number, name: string): string => `resource-usage/${keyspaceId}/${name}`

const whyNotGroup = ({ mode, name, priority, rUSettings }: resource_manager.ResourceGroup): string | undefined => {
  const nameBytes = utf8.encode(name).length
  if (nameBytes === 0 || nameBytes > NAME_BYTES_MAX) {
    return `the name of a resource group must have 1 to ${NAME_BYTES_MAX} bytes, has ${nameBytes}`
  }
  if (priority > PRIORITY_MAX)
    return `the priority of a resource group must be between 0 and ${PRIORITY_MAX}, got ${priority}`
  if (mode !== GroupMode.RUMode) return "a resource group must have mode RUMode: no other is supported"
  return rUSettings?.rU?.settings === undefined ? "a resource group of mode RUMode needs r_u_settings" : undefined
}

interface Usage {
  readonly total: resource_manager.Consumption
  writtenMs: number
}

const addTo = (total: resource_manager.Consumption, more: resource_manager.Consumption): void => {
  for (const [name, value] of Object.entries(more) as Array<[keyof resource_manager.Consumption, number]>) {
    if (Number.isFinite(value)) total[name] += value
  }
}

export const makeResourceGroups = (etcd: EtcdService, records: Records): ResourceGroups => {
  // Changes run one at a time, because they can read a group before they write it.
  const oneAtATime = Semaphore.makeUnsafe(1)
  const buckets = new Map<string, TokenBucket>()
  const usages = new Map<string, Usage>()

  const find = Effect.fnUntraced(function* (keyspaceId: number, name: string) {
    const key = utf8.encode(prefixOf(keyspaceId) + name)
    const { kvs } = yield* etcd.range(etcdserverpb.RangeRequest.create({ key }))
    const value = kvs[0]?.value
    if (value !== undefined) return decode(ResourceGroup, value)
    return name === DEFAULT_GROUP ? defaultGroup : yield* notFound(name)
  })
  const usageOf = Effect.fnUntraced(function* (keyspaceId: number, name: string) {
    const key = usageKey(keyspaceId, name)
    const known = usages.get(key)
    if (known !== undefined) return known
    const record = yield* records.getRecord(key)
    const usage: Usage = {
      total: record === undefined ? Consumption.create() : decode(Consumption, record),
      writtenMs: yield* nowMs
    }
    usages.set(key, usage)
    return usage
  })
  /** The group as clients see it: with its tokens, its keyspace, and what it has consumed. */
  const answerOf = Effect.fnUntraced(function* (
    keyspaceId: number,
    group: resource_manager.ResourceGroup,
    { withUsage }: { readonly withUsage: boolean }
  ) {
    const tokens = buckets.get(usageKey(keyspaceId, group.name))?.tokens ?? 0
    return {
      ...group,
      rUSettings: { rU: { settings: group.rUSettings?.rU?.settings, tokens } },
      rUStats: withUsage ? { ...(yield* usageOf(keyspaceId, group.name)).total } : undefined,
      keyspaceId: keyspaceValue(keyspaceId)
    }
  })
  const save = (keyspaceId: number, group: resource_manager.ResourceGroup) => {
    const settings = group.rUSettings?.rU?.settings
    const stored = {
      ...group,
      rUSettings: { rU: { settings, tokens: 0 } },
      rUStats: undefined,
      keyspaceId: keyspaceValue(keyspaceId)
    }
    const key = utf8.encode(prefixOf(keyspaceId) + group.name)
    return Effect.asVoid(etcd.put(etcdserverpb.PutRequest.create({ key, value: encode(ResourceGroup, stored) })))
  }
  const checked = <A>(group: resource_manager.ResourceGroup, change: Answer<A>): Answer<A> => {
    const why = whyNotGroup(group)
    return why === undefined ? oneAtATime.withPermit(change) : refuse(why)
  }

  const report = Effect.fnUntraced(function* (
    keyspaceId: number,
    name: string,
    consumed: resource_manager.Consumption | undefined
  ) {
    if (consumed === undefined) return
    const usage = yield* usageOf(keyspaceId, name)
    addTo(usage.total, consumed)
    const now = yield* nowMs
    if (now - usage.writtenMs < USAGE_WRITTEN_EVERY_MS) return
    usage.writtenMs = now
    yield* records.putRecord(usageKey(keyspaceId, name), encode(Consumption, usage.total))
  })
  /**
   * Handles the request for one group: records its consumption, and grants tokens. Returns undefined if the group does
   * not exist, or if the request only reports consumption.
   */
  const acquireOne = Effect.fnUntraced(function* (
    { clientUniqueId, targetRequestPeriodMs }: resource_manager.TokenBucketsRequest,
    request: resource_manager.TokenBucketRequest
  ) {
    const name = request.resourceGroupName
    const keyspaceId = yield* keyspaceIdOf(request.keyspaceId)
    const key = usageKey(keyspaceId, name)
    const group = yield* Effect.catchIf(
      find(keyspaceId, name),
      (error) => error._tag === "SchedulerError" && error.reason === "notFound",
      () => Effect.undefined
    )
    const settings = group?.rUSettings?.rU?.settings
    if (settings === undefined) {
      buckets.delete(key)
      usages.delete(key)
      return undefined
    }
    yield* report(keyspaceId, name, request.consumptionSinceLastRequest)
    if (request.isBackground) return undefined
    const bucket = buckets.getOrInsertComputed(key, () => new TokenBucket())
    const items = request.request?.case === "ruItems" ? request.request.value.requestRU : []
    const now = yield* nowMs
    return resource_manager.TokenBucketResponse.create({
      resourceGroupName: name,
      keyspaceId: keyspaceValue(keyspaceId),
      grantedRUTokens: items.map(({ type, value }) => {
        const wanted = { clientId: clientUniqueId, tokens: value, periodMs: targetRequestPeriodMs }
        const { burstLimit, tokens, trickleMs } = bucket.request(settings, wanted, now)
        return {
          type,
          trickleTimeMs: trickleMs,
          grantedTokens: { settings: { fillRate: 0, burstLimit, maxTokens: 0 }, tokens }
        }
      })
    })
  })

  return {
    list: Effect.fnUntraced(function* (keyspaceId, options) {
      const { kvs } = yield* etcd.range(prefixRequest(prefixOf(keyspaceId)))
      const groups = kvs.map(({ value }) => decode(ResourceGroup, value))
      if (!groups.some(({ name }) => name === DEFAULT_GROUP)) groups.push(defaultGroup)
      groups.sort((a, b) => (a.name < b.name ? -1 : 1))
      return yield* Effect.forEach(groups, (group) => answerOf(keyspaceId, group, options))
    }),
    get: (keyspaceId, name, options) =>
      Effect.flatMap(find(keyspaceId, name), (group) => answerOf(keyspaceId, group, options)),
    add: (keyspaceId, group) => checked(group, save(keyspaceId, group)),
    modify: (keyspaceId, group) =>
      checked(
        group,
        Effect.gen(function* () {
          yield* find(keyspaceId, group.name)
          yield* save(keyspaceId, group)
          buckets.get(usageKey(keyspaceId, group.name))?.add(group.rUSettings?.rU?.tokens ?? 0)
        })
      ),
    remove: (keyspaceId, name) =>
      oneAtATime.withPermit(
        Effect.gen(function* () {
          if (name === DEFAULT_GROUP) return yield* refuse(`the resource group ${DEFAULT_GROUP} cannot be deleted`)
          yield* find(keyspaceId, name)
          const key = utf8.encode(prefixOf(keyspaceId) + name)
          yield* etcd.deleteRange(etcdserverpb.DeleteRangeRequest.create({ key }))
          yield* records.deleteRecord(usageKey(keyspaceId, name))
          buckets.delete(usageKey(keyspaceId, name))
          usages.delete(usageKey(keyspaceId, name))
        })
      ),
    acquire: Effect.fnUntraced(function* (request) {
      const responses: Array<resource_manager.TokenBucketResponse> = []
      for (const one of request.requests) {
        const response = yield* acquireOne(request, one)
        if (response !== undefined) responses.push(response)
      }
      return { error: undefined, responses }
    })
  }
}

const nowMs = Clock.clockWith((clock) => Effect.sync(() => Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n)))
const keyspaceValue = (id: number): resource_manager.KeyspaceIDValue => ({ keyspace: { case: "value", value: id } })
