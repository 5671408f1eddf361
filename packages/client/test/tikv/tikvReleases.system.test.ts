/** The client and `ctl` understand TiKV's and PD's releases, and tell their stores from ours. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test"
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { metapb } from "@reefkv/wire"
import { runAt } from "../../../ctl/test/support/runCtl.ts"
import { scaled } from "../../../node/src/testing/deadlines.ts"
import { toText } from "../../src/contract/Bytes.ts"
import { connect } from "../../src/facade/connect.ts"
import type { Kv } from "../../src/facade/Kv.ts"
import type { Layer } from "./Behaviour.ts"
import { likeTikv } from "./likeTikv.ts"
import { failureOf, until, withClients } from "./withClients.ts"

let t: Awaited<ReturnType<typeof withClients>>
const undo: Array<() => void> = []
const intercept = (layer: Layer) => void undo.push(t.intercept(layer))
const never = () => new Promise<never>(() => {})

beforeAll(async () => {
  t = await withClients({ splits: ["b"], isReleasedPd: true })
  t.hooks.resolveEvery(20)
}, 120_000)
afterEach(() => {
  for (const one of undo.splice(0)) one()
  t.requests.length = 0
  t.assertNothingForbidden()
})
afterAll(() => t[Symbol.asyncDispose]())

const writeAndWatch = async (kv: Kv, key: string): Promise<void> => {
  const since = await kv.snapshot().timestamp()
  await kv.transaction((tx) => tx.put(key, "v"))
  const { value } = await kv.watch({ since, prefix: key })[Symbol.asyncIterator]().next()
  expect(toText(value.key)).toBe(key)
}

test("the default and a named keyspace have their own keys", async () => {
  await using v2 = await withClients({ apiVersion: "V2" })
  await fetch(`http://${v2.cluster.address}/pd/api/v2/keyspaces`, { method: "POST", body: '{"name":"shop"}' })
  const clients = [await v2.connect(), await v2.connect({ keyspace: "shop" })]
  for (const [i, kv] of clients.entries()) await kv.put("k", `${i}`)
  expect(await Promise.all(clients.map((kv) => kv.getString("k")))).toEqual(["0", "1"])
  expect((await failureOf(v2.connect({ keyspace: "other" }))).message).toContain('no keyspace "other"')
})

test.each([
  ["RawBatchGet", {}],
  ["KvGet", { apiVersion: "V1" }]
])("a store that refuses the first %s is not called unreachable", async (name, options) => {
  let calls = 0
  const refusal = new GrpcError({ code: GrpcCode.internal, message: "out of order" })
  intercept({ calls: { [name]: () => (calls++ === 0 ? Promise.reject(refusal) : never()) } })
  const kv = await t.connect({ ...options, timeoutMs: 500 })
  await until(async () => (await failureOf(kv.get("k"))) && calls > 1)
  const { message } = await failureOf(kv.get("k"))
  expect(message).toContain("The store has answered before")
  expect(message).not.toContain("advertise-addr")
})

test("a transaction whose lock has expired runs again", async () => {
  const [kv, reader] = [await t.connect(), await t.connect()]
  let read: Promise<unknown> | undefined
  const KvCommit = async (request, next) => {
    read ??= t.pass(60_000).then(() => reader.snapshot().get("a1"))
    await read
    return next(request)
  }
  intercept({ calls: { KvCommit } })
  let runs = 0
  await kv.transaction((tx) => {
    runs++
    for (const key of ["a1", "b1"]) tx.put(key, `${runs}`)
  })
  expect(await reader.snapshot().getString("b1")).toBe("2")
})

test("a lock that is reported with the TTL 0 is removed only after its stored TTL", async () => {
  const options = { timeoutMs: scaled(30_000) }
  const [kv, other] = [await t.connect(options), await t.connect(options)]
  const [locked, mayLockPrimary] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const KvPrewrite = (request, next) =>
    toText(request.mutations[0].key) === "a2"
      ? mayLockPrimary.promise.then(() => next(request))
      : next({ ...request, lockTtl: 120_000 }).finally(locked.resolve)
  intercept({ calls: { KvPrewrite } })
  const stalled = kv.transaction((tx) => {
    for (const key of ["a2", "b2"]) tx.put(key, "stalled")
  })
  await locked.promise
  await t.pass(30_000)
  const waiting = other.transaction(async (tx) => tx.put("b2", (await tx.getForUpdate("c2")) ?? "waiting"))
  const rollbacks = () => t.sent(/KvCheckTxnStatus/).map(({ rollbackIfNotExist }) => rollbackIfNotExist)
  await until(() => rollbacks().length >= 3 || rollbacks().includes(true))
  expect(rollbacks()).not.toContain(true)
  await t.pass(100_000)
  await waiting
  expect(rollbacks()).toContain(true)
  mayLockPrimary.resolve()
  await stalled
  expect(await kv.snapshot().getString("b2")).toBe("stalled")
})

test("a repeated key in a batch is locked and resolved once", async () => {
  const [kv, reader] = [await t.connect(), await t.connect()]
  // The commit of the second key is lost, so its lock stays.
  const KvCommit = (request, next, { method }) =>
    toText(request.keys[0]) === "b3" ? method.response.create() : next(request)
  intercept({ calls: { KvCommit } })
  await kv.transaction((tx) => {
    for (const key of ["a3", "b3"]) tx.put(key, "v")
  })
  expect((await reader.snapshot().getMany(["b3", "b3"])).map(toText)).toEqual(["v", "v"])
  await reader.transaction((tx) => tx.lock(["b3", "c3", "c3"]))
})

/** The scheduler names a further store first. `like` is the store that exists. */
const withStore = (further: (like: metapb.Store) => Partial<metapb.Store>): Layer => ({
  calls: {
    GetAllStores: async (request, next) => {
      const reply = await next(request)
      return { ...reply, stores: [metapb.Store.create({ id: 900, ...further(reply.stores[0]) }), ...reply.stores] }
    }
  }
})

const ownAddress = async (): Promise<string> =>
  (await (await fetch(`http://${t.cluster.address}/pd/api/v1/stores`)).json()).stores[0].store.address

test.each([
  ["V1", "V1"],
  ["the first release", ""]
])("a store of ours (%s) among TiKV's turns no extension on", async (_, apiVersion) => {
  const address = await ownAddress()
  intercept(withStore(() => ({ address, apiVersion })))
  await writeAndWatch(await t.connect(), `mixed${apiVersion}`)
})

test.each([
  ["Up", false],
  ["Tombstone", true]
])("our stores serve a client that finds a TiKV store in the state %s", async (state, usesExtensions) => {
  await using ours = await likeTikv(t.cluster.address, { behaviours: [] })
  ours.intercept(withStore(({ address }) => ({ address, deployPath: "/bin", state: metapb.StoreState[state] })))
  await using kv = await connect(ours.address)
  await writeAndWatch(kv, `state${state}`)
  expect(ours.sent(/EventFeed/).some(({ request }) => request?.case === "notifyTxnStatus")).toBe(usesExtensions)
  expect(ours.sent(/UpdateBackupState/)).not.toBeEmpty()
})

/** Each region gets a learner on store 900. */
const withLearner: Layer = {
  calls: {
    every: async (request, next, { storeId }) => {
      const reply = await next(request)
      const learner = metapb.Peer.create({ id: 901, storeId: 900, role: metapb.PeerRole.Learner })
      if (storeId === undefined) for (const { region } of reply.regions ?? [reply]) region?.peers.push(learner)
      return reply
    }
  }
}

test.each([
  ["a TiFlash store", [{ key: "engine", value: "tiflash" }]],
  ["a TiKV store that joins ours later", []]
])("%s gets no connection", async (_, labels) => {
  let connections = 0
  using avoided = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { open: () => void connections++, data() {} } })
  const isLate = labels.length === 0
  await using front = await likeTikv(t.cluster.address, isLate ? { behaviours: [] } : {})
  front.intercept(withLearner)
  await using kv = await connect(front.address)
  if (isLate) await kv.snapshot().get("absent")
  front.intercept(withStore(() => ({ address: `127.0.0.1:${avoided.port}`, deployPath: "/bin", labels })))
  for (let i = 0; i < 30; i++) {
    expect(await kv.snapshot({ fromReplicas: true }).get("absent")).toBeUndefined()
    expect(connections).toBe(0)
  }
})

test.each([
  ["max-store-down", "10m"],
  ["use-joint-consensus", "false"],
  ["location-labels", "zone,host"]
])("ctl config sets %s under PD", async (name, value) => {
  expect(await runAt(t.address, "config", name, value)).toEqual(["The config is updated."])
  expect(`${await runAt(t.address, "config", name)}`).toEndWith(` ${value}`)
})

test("ctl status reports missing replicas under PD", async () => {
  expect(`${await runAt(t.address, "status")}`).toStartWith("All is well")
  await runAt(t.address, "config", "max-replicas", "3")
  const status = `${await runAt(t.address, "status")}`
  expect(status).toContain("3 replicas need 3 stores, and there is 1")
  expect(status).toContain("fewer replicas than wanted in 2 regions")
})
