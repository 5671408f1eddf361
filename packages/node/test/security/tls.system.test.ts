/** A cluster whose processes use TLS on all ports and between each other, and what its clients need. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect, type TlsOptions } from "@reefkv/client"
import { filesIn, makeCertificateSet } from "@reefkv/rpc"
import { Effect, Exit, Scope } from "effect"
import { startLocalCluster } from "../../src/local/localCluster.ts"
import { awaitCondition } from "../../src/testing/awaitCondition.ts"
import { quickStoreFlags } from "../../src/testing/TestCluster.ts"

const testTimeoutMs = 120_000
const folder = mkdtempSync(join(tmpdir(), "reefkv-tls-"))
const scope = Scope.makeUnsafe()
const clientFiles = filesIn(folder, "client")
let address = ""

const securityFlags = () => {
  const { ca, cert, key } = filesIn(folder, "server")
  return {
    "security.ca-path": ca,
    "security.cert-path": cert,
    "security.key-path": key,
    "security.cert-allowed-cn": "server,client"
  }
}

beforeAll(async () => {
  await makeCertificateSet(folder, { hosts: [], clients: ["client", "stranger"], days: 365 })
  address = await Effect.gen(function* () {
    const { schedulerAddress, startRest } = yield* startLocalCluster({
      stores: 3,
      engine: "memory",
      directory: folder,
      port: 0,
      schedulerFlags: securityFlags(),
      storeFlags: { ...quickStoreFlags, "storage.api-version": "v1", ...securityFlags() },
      onStoreEvent: () => {},
      onSchedulerEvent: () => {}
    })
    yield* startRest
    return schedulerAddress
  }).pipe(Scope.provide(scope), Effect.runPromise)
}, testTimeoutMs)

afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(folder, { recursive: true })
}, testTimeoutMs)

interface PdRegion {
  readonly peers: ReadonlyArray<{ readonly is_learner?: boolean }>
  readonly pending_peers?: ReadonlyArray<unknown>
}

const get = async (path: string, files: TlsOptions = clientFiles) => {
  const response = await fetch(`https://${address}${path}`, {
    tls: { ca: Bun.file(files.ca ?? ""), cert: Bun.file(files.cert ?? ""), key: Bun.file(files.key ?? "") }
  })
  return { status: response.status, body: (await response.json()) as unknown }
}

describe("a cluster with TLS", () => {
  test(
    "replicates over TLS, and serves a client with a certificate",
    async () => {
      await using kv = await connect(address, { tls: clientFiles })
      await kv.transaction(async (own) => own.put("k", "v"))
      expect(await kv.transaction((own) => own.getString("k"))).toBe("v")
      // The second and the third replica get their data from the first.
      await awaitCondition("three voters", async () => {
        const { regions } = (await get("/pd/api/v1/regions")).body as { regions: ReadonlyArray<PdRegion> }
        const isDone = regions.every(
          ({ peers, pending_peers = [] }) =>
            peers.length === 3 && pending_peers.length === 0 && !peers.some((peer) => peer.is_learner)
        )
        return regions.length > 0 && isDone ? true : undefined
      })
      // The scheduler reads the status ports of the stores, which use TLS too.
      expect((await get("/pd/api/v1/members")).body).toMatchObject({
        members: [{ client_urls: [`https://${address}`] }]
      })
    },
    testTimeoutMs
  )

  test(
    "a certificate whose name is not allowed is refused with that reason, on every kind of port",
    async () => {
      const files = filesIn(folder, "stranger")
      const text = 'the certificate of "stranger" is not accepted'
      await expect(connect(address, { tls: files })).rejects.toThrow(text)
      expect(await get("/pd/api/v1/stores", files)).toMatchObject({ status: 403, body: expect.stringContaining(text) })
    },
    testTimeoutMs
  )

  test(
    "clients without TLS, or with wrong options, learn what to change",
    async () => {
      const options = { connectTimeoutMs: 500 }
      await expect(connect(address, options)).rejects.toThrow("it may need TLS, which this client does not use")
      await expect(connect(address, { ...options, tls: {} })).rejects.toThrow("is not signed by the given CA")
      await expect(connect(address, { ...options, tls: { ca: "absent.pem" } })).rejects.toThrow(
        "tls: absent.pem cannot be read: there is no such file"
      )
      await expect(
        connect(address, { ...options, tls: { ca: clientFiles.ca, cert: clientFiles.cert } })
      ).rejects.toThrow("tls: a certificate and its private key must be given together")
    },
    testTimeoutMs
  )
})
