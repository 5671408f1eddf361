/** `resource_manager.ResourceManager` on the PD port, as TiDB and Go clients use it. */
import { describe, expect, test } from "bun:test"
import { makeResourceGroups } from "@reefkv/scheduler"
import { decode, meta_storagepb, resource_manager, services } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeMemoryScheduler } from "./memoryScheduler.ts"
import { type RawClient, withPd } from "./rawClient.ts"

const RM = services.ResourceManager.methods
const { GetResourceGroupRequest, ListResourceGroupsRequest, ResourceGroup } = resource_manager
const bytes = (text: string) => new TextEncoder().encode(text)
const inKeyspace = (value: number): resource_manager.KeyspaceIDValue => ({ keyspace: { case: "value", value } })
const settings = (fillRate: number, burstLimit: number) => ({
  rU: { settings: { fillRate, burstLimit, maxTokens: 0 }, tokens: 0 }
})
const group = (name: string, partial: Partial<resource_manager.ResourceGroup> = {}) =>
  ResourceGroup.create({ name, mode: 1, rUSettings: settings(1_000, 2_000), priority: 8, ...partial })
const get = async (client: RawClient, resourceGroupName: string, partial = {}) =>
  (await client.unary(RM.GetResourceGroup, GetResourceGroupRequest.create({ resourceGroupName, ...partial }))).group
const namesIn = async (client: RawClient, keyspaceId?: resource_manager.KeyspaceIDValue) =>
  (await client.unary(RM.ListResourceGroups, ListResourceGroupsRequest.create({ keyspaceId }))).groups.map(
    (g) => g.name
  )
const ask = (name: string, value: number, partial: Partial<resource_manager.TokenBucketRequest> = {}) =>
  resource_manager.TokenBucketsRequest.create({
    clientUniqueId: 2n ** 63n,
    targetRequestPeriodMs: 5_000,
    requests: [
      resource_manager.TokenBucketRequest.create({
        resourceGroupName: name,
        request: { case: "ruItems", value: { requestRU: [{ type: 0, value }] } },
        ...partial
      })
    ]
  })

describe("groups", () => {
  test("`default` exists in every keyspace, without a limit: TiDB asks for it before its first request to a store", () =>
    withPd(async ({ client }) => {
      expect(await get(client, "default")).toEqual({
        ...group("default", { rUSettings: settings(2 ** 31 - 1, -1) }),
        keyspaceId: inKeyspace(0xffff_ffff)
      })
      expect((await get(client, "default", { keyspaceId: inKeyspace(3) }))?.keyspaceId).toEqual(inKeyspace(3))
      expect(await namesIn(client)).toEqual(["default"])
    }))

  test("are added, listed, modified and deleted, each in its keyspace", () =>
    withPd(async ({ client }) => {
      expect((await client.unary(RM.AddResourceGroup, { group: group("web") })).body).toBe("Success!")
      await client.unary(RM.AddResourceGroup, { group: group("etl", { keyspaceId: inKeyspace(7), priority: 1 }) })
      expect(await namesIn(client)).toEqual(["default", "web"])
      expect(await namesIn(client, inKeyspace(7))).toEqual(["default", "etl"])
      const runawaySettings = resource_manager.RunawaySettings.create({ action: 3 })
      await client.unary(RM.ModifyResourceGroup, {
        group: group("web", { rUSettings: settings(5, -1), priority: 16, runawaySettings })
      })
      expect(await get(client, "web")).toMatchObject({ rUSettings: settings(5, -1), priority: 16, runawaySettings })
      await client.unary(RM.DeleteResourceGroup, { resourceGroupName: "web", keyspaceId: undefined })
      expect(await namesIn(client)).toEqual(["default"])
      expect(await namesIn(client, inKeyspace(7))).toEqual(["default", "etl"])
    }))

  test("errors are gRPC statuses, as in PD: unknown groups, the default one, bad names, priorities and modes", () =>
    withPd(async ({ client }) => {
      const request = { resourceGroupName: "nope", keyspaceId: undefined }
      const unknown = {
        code: 2,
        details: "[PD:resourcemanager:ErrGroupNotExists]the nope resource group does not exist"
      }
      expect(await client.refused(RM.GetResourceGroup, GetResourceGroupRequest.create(request))).toEqual(unknown)
      expect(await client.refused(RM.DeleteResourceGroup, request)).toEqual(unknown)
      expect(await client.refused(RM.ModifyResourceGroup, { group: group("nope") })).toEqual(unknown)
      const protectedGroup = { ...request, resourceGroupName: "default" }
      expect((await client.refused(RM.DeleteResourceGroup, protectedGroup)).details).toContain("cannot be deleted")
      const refusals = [
        [group(""), "1 to 32 bytes, has 0"],
        [group("é".repeat(17)), "1 to 32 bytes, has 34"],
        [group("a", { priority: 17 }), "between 0 and 16, got 17"],
        [group("a", { mode: 2 }), "mode RUMode"],
        [group("a", { rUSettings: undefined }), "needs r_u_settings"],
        [undefined, "no resource group"]
      ] as const
      for (const [refused, text] of refusals) {
        expect((await client.refused(RM.AddResourceGroup, { group: refused })).details).toContain(text)
      }
      expect(await namesIn(client)).toEqual(["default"])
    }))

  test("clients that watch the settings in MetaStorage see each change", () =>
    withPd(async ({ client }) => {
      const watch = client.bidi(services.MetaStorage.methods.Watch)
      const prefix = { key: bytes("resource_group/settings"), rangeEnd: bytes("resource_group/settingt") }
      watch.send(meta_storagepb.WatchRequest.create({ ...prefix, startRevision: 2 }))
      watch.halfClose()
      await client.unary(RM.AddResourceGroup, { group: group("web") })
      await client.unary(RM.DeleteResourceGroup, { resourceGroupName: "web", keyspaceId: undefined })
      const added = (await watch.next())?.events[0]
      expect(decode(ResourceGroup, added?.kv?.value ?? bytes("")).name).toBe("web")
      expect((await watch.next())?.events[0]?.type).toBe(1)
      watch.cancel()
    }))
})

describe("AcquireTokenBuckets", () => {
  test("grants what the group has, echoes its name and keyspace, and leaves out unknown groups", () =>
    withPd(async ({ client }) => {
      await client.unary(RM.AddResourceGroup, { group: group("web", { rUSettings: settings(1, 100) }) })
      const stream = client.bidi(RM.AcquireTokenBuckets)
      const granted = async (request: resource_manager.TokenBucketsRequest) => {
        stream.send(request)
        return (await stream.next())?.responses.map((one) => [
          one.resourceGroupName,
          one.keyspaceId?.keyspace?.value,
          one.grantedRUTokens.map(({ grantedTokens, trickleTimeMs }) => [
            grantedTokens?.tokens,
            grantedTokens?.settings?.burstLimit,
            trickleTimeMs
          ])
        ])
      }
      expect(await granted(ask("default", 1e9))).toEqual([["default", 0xffff_ffff, [[1e9, -1, 0]]]])
      expect(await granted(ask("web", 60))).toEqual([["web", 0xffff_ffff, [[60, 100, 0]]]])
      expect(await granted(ask("nope", 60))).toEqual([])
      expect(await granted(resource_manager.TokenBucketsRequest.create())).toEqual([])
      stream.halfClose()
      expect((await stream.status).code).toBe(0)
    }))

  test("adds up what clients consumed, also for background tasks, which get no tokens", () =>
    withPd(async ({ client }) => {
      const stream = client.bidi(RM.AcquireTokenBuckets)
      const consumed = resource_manager.Consumption.create({ rRU: 1.5, wRU: 2, readBytes: 10 })
      stream.send(ask("default", 1, { consumptionSinceLastRequest: consumed }))
      expect((await stream.next())?.responses).toHaveLength(1)
      stream.send(ask("default", 1, { consumptionSinceLastRequest: consumed, isBackground: true }))
      expect((await stream.next())?.responses).toHaveLength(0)
      stream.halfClose()
      expect((await get(client, "default", { withRuStats: true }))?.rUStats).toMatchObject({
        rRU: 3,
        wRU: 4,
        readBytes: 20
      })
      expect((await get(client, "default"))?.rUStats).toBeUndefined()
    }))

  test("the consumption is written once a minute, and read after a restart", async () => {
    const { service } = makeMemoryScheduler()
    const consumed = resource_manager.Consumption.create({ wRU: 1 })
    const report = ask("default", 1, { consumptionSinceLastRequest: consumed })
    const totalAfterRestart = Effect.map(
      makeResourceGroups(service.etcd, service).get(0xffff_ffff, "default", { withUsage: true }),
      ({ rUStats }) => rUStats?.wRU
    )
    const program = Effect.gen(function* () {
      const groups = makeResourceGroups(service.etcd, service)
      yield* groups.acquire(report)
      yield* TestClock.adjust("59 seconds")
      yield* groups.acquire(report)
      expect(yield* service.scanRecords("", 10)).toEqual([])
      yield* TestClock.adjust("1 second")
      yield* groups.acquire(report)
      yield* groups.acquire(report)
      expect(yield* totalAfterRestart).toBe(3)
    })
    await Effect.runPromise(Effect.provide(program, TestClock.layer()))
  })

  test("a number of tokens that is none ends the stream", () =>
    withPd(async ({ client }) => {
      for (const value of [-1, Number.NaN, Number.POSITIVE_INFINITY]) {
        const stream = client.bidi(RM.AcquireTokenBuckets)
        stream.send(ask("default", value))
        expect(await stream.status).toMatchObject({
          code: 3,
          details: `group default: ${value} is not a number of tokens`
        })
      }
    }))
})
