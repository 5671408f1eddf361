/** Manual backups of programs that use a cluster, and of `ctl`: to a real S3 server, with keys, and with all kinds of data. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { makePdClient } from "@reefkv/client"
import { startLocalCluster } from "@reefkv/node"
import { commandOf, freeAddresses, quickStoreFlags } from "@reefkv/node/testing"
import { etcdserverpb, resource_manager, services } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { type Minio, minioPath, startMinio, withMinio } from "../../../packages/backup/src/archive/testing/minio.ts"
import { callEtcd } from "../../../packages/backup/src/endpoint/schedulerCalls.ts"
import { collection, connect, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { filesIn, makeCertificateSet } from "../../../packages/rpc/src/grpc/certificates/index.ts"
import { signToken } from "../../../packages/rpc/src/index.ts"

const timeoutMs = 120_000
const root = mkdtempSync(join(tmpdir(), "reefkv-manual-"))
const at = (name: string) => join(root, name)
const scope = Scope.makeUnsafe()
const inScope = (effect) => Effect.runPromise(Scope.provide(effect, scope))
afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(root, { recursive: true })
}, timeoutMs)

const users = collection("users", { key: [Number], value: unchecked(), unique: ["email"] })
const emailsOf = async (db) => (await db.in(users).list().toArray()).map(([, { email }]) => email)
const [key, otherKey] = ["ab".repeat(32), "cd".repeat(32)]

const startCluster = async (name: string, apiVersion: string, flags = {}): Promise<string> => {
  const silent = { onStoreEvent: () => {}, onSchedulerEvent: () => {} }
  const storeFlags = {
    ...quickStoreFlags,
    "storage.api-version": apiVersion,
    "server.graceful-shutdown-timeout": "0s",
    ...flags
  }
  const options = { stores: 1, engine: "memory", directory: at(name), port: 0, schedulerFlags: flags, storeFlags }
  return (await inScope(startLocalCluster({ ...options, ...silent }))).schedulerAddress
}

const schedulerAt = async (address: string) => {
  const pd = await inScope(makePdClient({ endpoints: [address], timeoutMs, refusedMs: 500, keepsProcess: false }))
  return (method, request) => Effect.runPromise(callEtcd(pd, method, request))
}

test(
  "the backup of an application's cluster has etcd's keys, their leases and resource groups, and a cut restore shows in the status",
  async () => {
    const { KV, Lease, ResourceManager } = services
    const [host] = freeAddresses(1)
    await using db = await open(at("node"), { cluster: { host, peers: host }, onEvent() {} })
    await db.in(users).put([1], { email: "ada@x.org" })
    await db.raw.put("raw", "bytes")
    const source = await schedulerAt(host)
    const put = (call, name, value, lease = 0n) =>
      call(KV.methods.Put, etcdserverpb.PutRequest.create({ key: Buffer.from(name), value: Buffer.from(value), lease }))
    const { id } = await source(Lease.methods.LeaseGrant, etcdserverpb.LeaseGrantRequest.create({ ttl: 3_600n }))
    await put(source, "file", "chunk 17")
    await put(source, "leased", "a", id)
    await put(source, "taken", "of the backup")
    await put(source, "deleted", "a")
    const rUSettings = { rU: { settings: { fillRate: 1_000, burstLimit: 2_000, maxTokens: 0 }, tokens: 0 } }
    const group = resource_manager.ResourceGroup.create({ name: "reports", mode: 1, rUSettings })
    await source(ResourceManager.methods.AddResourceGroup, resource_manager.PutResourceGroupRequest.create({ group }))
    const { leftOut } = await db.backup(at("full"))
    expect(leftOut).toEqual([expect.stringContaining("settings, labels and placement rules")])
    expect(JSON.parse(readFileSync(at("full/manifest.json"), "utf8")).backup.leftOut).toEqual(leftOut)
    await source(KV.methods.DeleteRange, etcdserverpb.DeleteRangeRequest.create({ key: Buffer.from("deleted") }))
    expect((await db.backup(at("next"), { since: at("full") })).keys).toBe(1)

    const address = await startCluster("target", "dual")
    const target = await schedulerAt(address)
    await put(target, "taken", "of the target")
    await using copy = await connect(address)
    const problems = async () =>
      (await (await fetch(`http://${address}/status`)).json()).problems.map(({ kind }) => kind)
    const cut = await connect(address)
    const onProgress = ({ step }) => void (step === "base" && cut.close())
    await expect(cut.restore(at("next"), { onProgress })).rejects.toMatchObject({ reason: "closed" })
    expect(await problems()).toContain("half-restored")
    await expect(copy.backup(at("half"))).rejects.toThrow("is not finished")

    const restored = await copy.restore(at("next"))
    expect(restored.leftOut).toEqual([expect.stringMatching(/^1 key of etcd's API .* such as taken/), ...leftOut])
    expect(await problems()).not.toContain("half-restored")
    expect([await emailsOf(copy), await copy.raw.getString("raw")]).toEqual([["ada@x.org"], "bytes"])
    const read = async (name) =>
      (await target(KV.methods.Range, etcdserverpb.RangeRequest.create({ key: Buffer.from(name) }))).kvs[0]
    const found = await Promise.all(["file", "taken", "deleted"].map(read))
    expect(found.map((one) => one && `${Buffer.from(one.value)}`)).toEqual(["chunk 17", "of the target", undefined])
    const lease = etcdserverpb.LeaseTimeToLiveRequest.create({ id: (await read("leased")).lease })
    expect(Number((await target(Lease.methods.LeaseTimeToLive, lease)).ttl)).toBeWithin(3_000, 3_602)
    const named = resource_manager.GetResourceGroupRequest.create({ resourceGroupName: "reports" })
    expect((await target(ResourceManager.methods.GetResourceGroup, named)).group.rUSettings).toMatchObject(rUSettings)

    await using embedded = await open()
    expect((await embedded.restore(at("next"))).leftOut[0]).toContain("keys of etcd's API")
  },
  timeoutMs
)

test(
  "a backup through `connect` uses its certificates, its token and its keyspace",
  async () => {
    await makeCertificateSet(at("tls"), { hosts: [], clients: [], days: 365 })
    const { ca, cert, key: keyPath } = filesIn(at("tls"), "server")
    const address = await startCluster("secure", "v2", {
      "security.ca-path": ca,
      "security.cert-path": cert,
      "security.key-path": keyPath,
      "security.token-key-path": filesIn(at("tls"), "token").cert
    })
    const claims = { sub: "shop", exp: Date.now() / 1_000 + 3_600, rights: { admin: true } }
    const token = signToken(readFileSync(filesIn(at("tls"), "token").key, "utf8"), claims)
    const created = await fetch(`https://${address}/pd/api/v2/keyspaces`, {
      method: "POST",
      body: JSON.stringify({ name: "shop" }),
      headers: { authorization: `Bearer ${token}` },
      tls: { ca: readFileSync(ca) }
    })
    expect(created.status).toBe(200)
    await using shop = await connect(address, { tls: { ca }, token, keyspace: "shop" })
    await using other = await connect(address, { tls: { ca }, token })
    expect((await other.backup(at("beside-empty"))).leftOut[0]).toStartWith("1 other keyspace (shop)")
    await shop.in(users).put([1], { email: "ada@x.org" })
    await expect(other.backup(at("unnamed"))).rejects.toThrow("lacks the data of other keyspaces, such as shop. ")
    await using named = await connect(address, { tls: { ca }, token, keyspace: "DEFAULT" })
    expect(await named.backup(at("named"), { since: at("unnamed") })).toMatchObject({ keys: 0 })
    expect((await shop.backup(at("shop"))).leftOut[0]).toStartWith("1 other keyspace (DEFAULT)")
    const timestamp = await shop.transaction((tx) => tx.timestamp())
    await other.restore(at("shop"))
    const ofReader = signToken(readFileSync(filesIn(at("tls"), "token").key, "utf8"), {
      ...claims,
      rights: { read: [".."] }
    })
    await using reader = await connect(address, { tls: { ca }, token: ofReader })
    const readOld = (db) =>
      db.raw
        .snapshot({ timestamp })
        .get("a")
        .catch(({ reason }) => reason)
    expect([await readOld(reader), await readOld(shop)]).toEqual(["too-old", undefined])
    expect(await emailsOf(other)).toEqual(["ada@x.org"])
  },
  timeoutMs
)

describe.skipIf(minioPath === undefined)(withMinio("a manual backup in S3"), () => {
  let minio: Minio
  beforeAll(async () => {
    minio = await startMinio()
  }, timeoutMs)
  afterAll(() => minio?.stop(), timeoutMs)

  const ctl = async (directory: string, ...args: Array<string>) => {
    const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
    const child = Bun.spawn([...commandOf(main), "ctl", "--data", at(directory), ...args], {
      env: { ...process.env, ...minio.env },
      stderr: "pipe"
    })
    const [out, err, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited])
    return { code, text: out + err }
  }

  test(
    "is encrypted, builds on one with an older key, and is restored by a program and by ctl",
    async () => {
      const { location, s3 } = minio
      await using db = await open(at("source"))
      await db.in(users).put([1], { email: "ada@x.org" })
      await db.backup(location("monday"), { key, s3 })
      await db.in(users).put([2], { email: "bob@x.org" })
      writeFileSync(at("old.key"), `${key}\n`)
      writeFileSync(at("new.key"), otherKey)
      const keyFlags = ["--key-file", at("new.key"), "--old-key-file", at("old.key")]
      const next = await ctl("source", "backup", location("tuesday"), "--since", location("monday"), ...keyFlags)
      expect(next).toMatchObject({ code: 0, text: expect.stringContaining("changes since s3://backups/monday") })
      for (const name of ["manifest.json", "000001.txn"]) {
        const stored = await minio.request(`/backups/tuesday/${name}`)
        expect(stored.status).toBe(200)
        expect(await stored.text()).not.toMatch(/bob@x.org|timestamp/)
      }
      await expect(db.backup(location("monday"), { key, s3 })).rejects.toThrow("holds a complete backup")

      await using copy = await open()
      const failureOf = (name, options) => copy.restore(location(name), { s3, ...options }).then(String, String)
      expect(await failureOf("tuesday", {})).toContain("encrypted")
      expect(await failureOf("tuesday", { key: otherKey })).toMatch(/monday.*key/)
      expect(await failureOf("friday", { key })).toContain("has no manifest.json")
      const denied = await failureOf("monday", { key, s3: { ...s3, secretAccessKey: "a wrong secret" } })
      expect(denied).toContain("SignatureDoesNotMatch")
      expect(denied).not.toContain("a wrong secret")
      await copy.restore(location("tuesday"), { s3, key: otherKey, oldKeys: [key] })
      expect(await emailsOf(copy)).toEqual(["ada@x.org", "bob@x.org"])

      expect(await ctl("restored", "restore", location("tuesday"), ...keyFlags)).toMatchObject({ code: 0 })
      await using restored = await open(at("restored"))
      expect(await emailsOf(restored)).toEqual(["ada@x.org", "bob@x.org"])
    },
    timeoutMs
  )

  test(
    "is restored further after an interruption, with its progress in the database",
    async () => {
      const { location, s3 } = minio
      await using db = await open()
      await db.in(users).put([1], { email: "ada@x.org" })
      await db.raw.put("raw", "bytes")
      const { keys } = await db.backup(location("cut"), { s3 })
      const cut = await open(at("cut"))
      const onProgress = ({ done, step }) => void (step === "base" && done > 0 && cut.close())
      await expect(cut.restore(location("cut"), { s3, onProgress })).rejects.toMatchObject({ reason: "closed" })
      await cut.close()
      await using again = await open(at("cut"), { onEvent() {} })
      expect(await again.restore(location("cut"), { s3 })).toEqual({ keys })
      expect([await emailsOf(again), await again.raw.getString("raw")]).toEqual([["ada@x.org"], "bytes"])
    },
    timeoutMs
  )
})
