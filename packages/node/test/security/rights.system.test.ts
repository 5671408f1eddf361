/** A cluster that gives rights to its clients: by tokens, and by the common names of certificates. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type ConnectOptions, connect } from "@reefkv/client"
import {
  filesIn,
  GrpcCode,
  makeCertificateSet,
  makeGrpcChannel,
  makeTls,
  makeTokenKeys,
  Security,
  signToken
} from "@reefkv/rpc"
import { composeTimestamp, kvrpcpb, makeKeyCodec, pdpb, services } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { startLocalCluster } from "../../src/local/localCluster.ts"
import { awaitCondition } from "../../src/testing/awaitCondition.ts"
import { quickStoreFlags } from "../../src/testing/TestCluster.ts"

const testTimeoutMs = 120_000
const folder = mkdtempSync(join(tmpdir(), "reefkv-rights-"))
const foreignFolder = mkdtempSync(join(tmpdir(), "reefkv-foreign-"))
const scope = Scope.makeUnsafe()
const tokenKey = filesIn(folder, "token")
const rightsPath = join(folder, "rights.toml")
let address = ""

const rights = `
[shop]
write = ["shop/"]

[reports]
read = ["shop/"]

[admin]
admin = true
`

const certificateOf = (name: string, from = folder): ConnectOptions => ({ apiVersion: "V2", tls: filesIn(from, name) })
const tokenWith = (granted: object, key = readFileSync(tokenKey.key, "utf8")): string =>
  signToken(key, { sub: "shop", exp: Date.now() / 1_000 + 3_600, rights: granted })
/** With the certificate of the authority only. */
const withToken = (token: ConnectOptions["token"]): ConnectOptions => ({
  apiVersion: "V2",
  tls: { ca: tokenKey.ca },
  ...(token === undefined ? {} : { token })
})

const securityFlags = () => {
  const { ca, cert, key } = filesIn(folder, "server")
  return {
    "security.ca-path": ca,
    "security.cert-path": cert,
    "security.key-path": key,
    "security.rights-path": rightsPath,
    "security.token-key-path": tokenKey.cert
  }
}

/**
 * The error of a call that fails. Not `expect(…).rejects`: it runs the event loop inside of the event that called it, and the
 * connection of that event then receives nothing.
 */
const failureOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => "no error",
    (error: unknown) => error
  )

beforeAll(async () => {
  await makeCertificateSet(folder, { hosts: [], clients: ["shop", "reports", "admin", "unknown"], days: 365 })
  await makeCertificateSet(foreignFolder, { hosts: [], clients: ["admin"], days: 365 })
  writeFileSync(rightsPath, rights)
  address = await Effect.gen(function* () {
    const { schedulerAddress } = yield* startLocalCluster({
      stores: 1,
      engine: "memory",
      directory: folder,
      port: 0,
      schedulerFlags: securityFlags(),
      storeFlags: { ...quickStoreFlags, "storage.api-version": "v2", ...securityFlags() },
      onStoreEvent: () => {},
      onSchedulerEvent: () => {}
    })
    return schedulerAddress
  }).pipe(Scope.provide(scope), Effect.runPromise)
}, testTimeoutMs)

afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  for (const one of [folder, foreignFolder]) rmSync(one, { recursive: true })
}, testTimeoutMs)

describe("rights for keys", () => {
  const clients: ReadonlyArray<readonly [string, () => ConnectOptions]> = [
    ['the token "shop"', () => withToken(tokenWith({ write: ["shop/"] }))],
    ['the certificate of "shop"', () => certificateOf("shop")]
  ]
  for (const [who, options] of clients) {
    test(
      `${who} is served inside its range and refused outside, at once and with the reason`,
      async () => {
        await using kv = await connect(address, options())
        await kv.put("shop/1", "raw")
        await kv.transaction(async (own) => own.put("shop/1", "transaction"))
        expect(await kv.getString("shop/1")).toBe("raw")
        expect(await kv.transaction((own) => own.getString("shop/1"))).toBe("transaction")
        const calls = [
          () => kv.put("bill/1", "x"),
          () => kv.get("bill/1"),
          () => kv.transaction(async (own) => own.put("bill/1", "x")),
          () => kv.transaction((own) => own.get("bill/1")),
          () => kv.deleteRange({ prefix: "b" }),
          () => Array.fromAsync(kv.scan({ start: "shop/" })),
          () => kv.compareAndSwap("bill/1", undefined, "x"),
          async () => {
            for await (const _ of kv.watch({ prefix: "bill/" })) return
          }
        ]
        const failures = await Promise.all(calls.map((call) => failureOf(call())))
        for (const failure of failures) expect(failure).toMatchObject({ reason: "denied" })
        expect(String(failures[0])).toContain(`permission denied: ${who} may not write "bill/1"; it may write shop/`)
      },
      testTimeoutMs
    )
  }

  test(
    "a client that may only read sees what was committed below the locks of a writer that has stopped",
    async () => {
      const codec = makeKeyCodec("V2", "txn")
      const [primary, secondary] = ["bill/p", "shop/s"].map((key) =>
        codec.encodeKey(new TextEncoder().encode(key))
      ) as [Uint8Array, Uint8Array]
      await Effect.gen(function* () {
        const pd = yield* makeGrpcChannel(address)
        const { PD, Tikv } = services
        const { header } = yield* pd.unary(PD.methods.GetMembers, pdpb.GetMembersRequest.create())
        const own = pdpb.RequestHeader.create({ clusterId: header?.clusterId ?? 0n })
        const now = Effect.map(pd.unary(PD.methods.GetMinTS, pdpb.GetMinTSRequest.create({ header: own })), (reply) =>
          composeTimestamp(reply.timestamp?.physical ?? 0, reply.timestamp?.logical ?? 0)
        )
        const { stores } = yield* pd.unary(PD.methods.GetAllStores, pdpb.GetAllStoresRequest.create({ header: own }))
        const store = yield* makeGrpcChannel(stores[0]?.address ?? "")
        const contextOf = (key: Uint8Array) =>
          Effect.map(
            pd.unary(
              PD.methods.GetRegion,
              pdpb.GetRegionRequest.create({ header: own, regionKey: codec.encodeRegionKey(codec.decodeKey(key)) })
            ),
            ({ leader, region }) =>
              kvrpcpb.Context.create({
                regionId: region?.id ?? 0,
                regionEpoch: region?.regionEpoch,
                peer: leader,
                apiVersion: kvrpcpb.APIVersion.V2
              })
          )
        const startVersion = yield* now
        for (const key of [primary, secondary]) {
          const { errors, regionError } = yield* store.unary(
            Tikv.methods.KvPrewrite,
            kvrpcpb.PrewriteRequest.create({
              context: yield* contextOf(key),
              mutations: [kvrpcpb.Mutation.create({ op: kvrpcpb.Op.Put, key, value: new TextEncoder().encode("new") })],
              primaryLock: primary,
              startVersion,
              lockTtl: 60_000
            })
          )
          expect([errors, regionError]).toEqual([[], undefined])
        }
        const commitVersion = yield* now
        const commit = { context: yield* contextOf(primary), keys: [primary], startVersion, commitVersion }
        const { error } = yield* store.unary(Tikv.methods.KvCommit, kvrpcpb.CommitRequest.create(commit))
        expect(error).toBeUndefined()
      }).pipe(
        Effect.scoped,
        Effect.provideServiceEffect(
          Security,
          Effect.map(makeTls(filesIn(folder, "admin")), (tls) => ({ tls }))
        ),
        Effect.runPromise
      )
      await using reports = await connect(address, certificateOf("reports"))
      expect(await reports.transaction((own) => own.getString("shop/s"))).toBe("new")
      expect(await reports.transaction((own) => own.getMany(["shop/s"]))).toHaveLength(1)
      expect(await failureOf(reports.transaction(async (own) => own.put("shop/s", "x")))).toMatchObject({
        reason: "denied"
      })
      // A client that may write removes the lock.
      await using shop = await connect(address, certificateOf("shop"))
      await shop.transaction(async (own) => own.put("shop/s", "newer"))
      expect(await reports.transaction((own) => own.getString("shop/s"))).toBe("newer")
    },
    testTimeoutMs
  )
})

describe("a client that the cluster does not know", () => {
  test(
    "is refused, also with a certificate of another authority that has the right name",
    async () => {
      const options = [
        withToken(undefined),
        withToken("garbage"),
        withToken(tokenWith({ admin: true }, makeTokenKeys().privateKey)),
        certificateOf("unknown"),
        withToken(() => Promise.reject(new Error("the vault is closed")))
      ]
      const failures = await Promise.all(options.map((one) => failureOf(connect(address, one))))
      for (const failure of failures) expect(failure).toMatchObject({ reason: "denied" })
      expect(String(failures[3])).toContain("security.rights-path has no rights for it")
      expect(String(failures[4])).toContain("there is no token: the vault is closed")
      for (const name of ["admin", "server"]) {
        const { cert, key } = filesIn(foreignFolder, name)
        const foreign = { ...withToken(undefined), tls: { ca: tokenKey.ca, cert, key } }
        expect(String(await failureOf(connect(address, foreign)))).toContain(
          "a client without a certificate or a token is not accepted"
        )
      }
    },
    testTimeoutMs
  )
})

describe("the rest of the cluster", () => {
  const get = async (path: string, name: string) => {
    const files = filesIn(folder, name)
    const tls = { ca: Bun.file(files.ca), cert: Bun.file(files.cert), key: Bun.file(files.key) }
    const response = await fetch(`https://${address}${path}`, { tls })
    return { status: response.status, body: await response.text() }
  }
  test(
    "is for administrators, apart from what monitoring and clients need",
    async () => {
      const paths = ["/metrics", "/pd/api/v1/stores", "/pd/api/v1/regions", "/events", "/dashboard/api/live"]
      const statuses = (name: string) =>
        Promise.all(paths.slice(0, 3).map(async (path) => (await get(path, name)).status))
      expect(await statuses("admin")).toEqual([200, 200, 200])
      expect(await statuses("shop")).toEqual([200, 200, 403])
      for (const path of paths.slice(2)) {
        expect((await get(path, "shop")).body).toContain(`may not use ${path}: that is for an administrator`)
      }
    },
    testTimeoutMs
  )

  test(
    "is for its own processes where they talk to each other",
    async () => {
      const failure = await Effect.gen(function* () {
        const pd = yield* makeGrpcChannel(address)
        return yield* Effect.flip(pd.unary(services.PD.methods.AllocID, pdpb.AllocIDRequest.create()))
      }).pipe(
        Effect.scoped,
        Effect.provideServiceEffect(
          Security,
          Effect.map(makeTls(filesIn(folder, "admin")), (tls) => ({ tls }))
        ),
        Effect.runPromise
      )
      expect(failure.code).toBe(GrpcCode.permissionDenied)
    },
    testTimeoutMs
  )
})

describe("rules that change", () => {
  const problemsOf = async () => {
    const tls = Object.fromEntries(
      Object.entries(filesIn(folder, "admin")).map(([name, path]) => [name, readFileSync(path, "utf8")])
    )
    const { problems } = await (await fetch(`https://${address}/status`, { tls })).json()
    return problems
      .filter(({ kind }) => kind === "unusable-file")
      .map(({ text }) => text)
      .join("\n")
  }
  const eventually = (what: string, holds: () => Promise<boolean>) =>
    awaitCondition(what, async () => ((await holds()) ? true : undefined))

  test(
    "a broken file shows in the status, and keeps no revocation in the other one from working",
    async () => {
      const keys = readFileSync(tokenKey.cert, "utf8")
      await using byName = await connect(address, certificateOf("reports"))
      await using byToken = await connect(address, withToken(tokenWith({ write: ["shop/"] })))
      const isDenied = async (kv) => (await failureOf(kv.get("shop/1"))).reason === "denied"
      expect([await isDenied(byName), await isDenied(byToken)]).toEqual([false, false])
      writeFileSync(tokenKey.cert, "garbage")
      writeFileSync(rightsPath, rights.replace("[reports]", "[others]"))
      await eventually("the right is gone", () => isDenied(byName))
      await eventually("the status names the keys", async () => (await problemsOf()).includes("token.pem: it has no"))
      expect(await isDenied(byToken)).toBe(false)
      writeFileSync(rightsPath, "[broken")
      writeFileSync(tokenKey.cert, "# none\n")
      await eventually("an empty file ends the token", () => isDenied(byToken))
      await eventually("the status names both", async () => {
        const problems = await problemsOf()
        return problems.includes("rights.toml: not valid") && problems.includes("token.pem is empty")
      })
      writeFileSync(rightsPath, rights)
      writeFileSync(tokenKey.cert, keys)
      await eventually("the status is clear", async () => (await problemsOf()) === "")
      await eventually("both are served", async () => !(await isDenied(byName)) && !(await isDenied(byToken)))
    },
    testTimeoutMs
  )

  test(
    "count for open connections; a client with a function for tokens goes on with a new one",
    async () => {
      let made = 0
      const renewing = () => {
        made++
        return tokenWith({ write: ["shop/"] })
      }
      await using fixed = await connect(address, withToken(renewing()))
      await using renewed = await connect(address, withToken(renewing))
      await using shop = await connect(address, certificateOf("shop"))
      await Promise.all([fixed.put("shop/2", "a"), renewed.put("shop/2", "a"), shop.put("shop/2", "a")])
      const before = made
      const { privateKey, publicKey } = makeTokenKeys()
      writeFileSync(tokenKey.key, privateKey)
      writeFileSync(tokenKey.cert, publicKey)
      writeFileSync(rightsPath, rights.replace('write = ["shop/"]', 'write = ["other/"]'))
      const denial = (call: Promise<unknown>) =>
        call.then(
          () => undefined,
          (error: { readonly reason: string }) => error.reason
        )
      expect(await awaitCondition("the old token is refused", () => denial(fixed.put("shop/2", "b")))).toBe("denied")
      expect(await awaitCondition("the old right is gone", () => denial(shop.put("shop/2", "b")))).toBe("denied")
      await shop.put("other/2", "b")
      // The scheduler looks at its own time.
      await awaitCondition("the scheduler knows the new key", async () => {
        await using other = await connect(address, withToken(tokenWith({ write: ["shop/"] })))
        return other
      })
      // Also a write that must not happen twice.
      expect(await renewed.compareAndSwap("shop/3", undefined, "c")).toMatchObject({ swapped: true })
      await renewed.transaction(async (own) => own.put("shop/3", "c"))
      expect(made).toBeGreaterThan(before)
    },
    testTimeoutMs
  )
})

test(
  "ctl exports the range of a token, and cannot list or change keyspaces with it",
  async () => {
    const token = tokenWith({ write: ["shop/"] })
    await using kv = await connect(address, withToken(token))
    await kv.transaction(async (own) => own.put("shop/exported", "1"))
    const main = join(import.meta.dir, "../../../../apps/ctl/src/main.ts")
    const flags = ["--pd", address, "--ca", tokenKey.ca, "--token", token]
    const ctl = Bun.spawn([process.execPath, main, ...flags, "export", "--prefix", "shop/exp"], { stderr: "pipe" })
    expect(await ctl.stderr.text()).toBe("")
    expect(await ctl.stdout.text()).toBe('{"key":"shop/exported","value":"1"}\n')
    const statusOf = async (method: string, path: string) => {
      const headers = { authorization: `Bearer ${token}` }
      const tls = { ca: readFileSync(tokenKey.ca, "utf8") }
      return (await fetch(`https://${address}/pd/api/v2/keyspaces${path}`, { method, headers, tls })).status
    }
    expect(await statusOf("GET", "/DEFAULT")).toBe(200)
    for (const path of ["", "/"]) expect(await statusOf("GET", path)).toBe(403)
    expect(await statusOf("PUT", "/DEFAULT/state")).toBe(403)
  },
  testTimeoutMs
)
