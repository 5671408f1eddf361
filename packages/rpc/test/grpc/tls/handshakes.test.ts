/** A frozen machine accepts connections, and says nothing. */
import { afterAll, describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { health, services } from "@reefkv/wire"
import { Effect } from "effect"
import { loadIssuer } from "../../../src/grpc/certificates/index.ts"
import { makeGrpcChannel } from "../../../src/grpc/GrpcChannel.ts"
import { makeTls, Security } from "../../../src/grpc/tls/Tls.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-handshakes-"))
afterAll(() => rmSync(folder, { recursive: true }))
const ca = join(folder, "ca.pem")
writeFileSync(ca, (await (await loadIssuer()).makeAuthority("ours", 1)).cert)

/** Runs `use` with a channel that calls a silent server all the time. Returns when the first connection has been closed. */
const withSilentServer = async (isSecure, handshakeTimeoutMs, use) => {
  const [first, second, closed] = [0, 1, 2].map(() => Promise.withResolvers())
  const sockets = []
  const server = createServer((socket) => {
    socket.on("error", () => {}).on("close", closed.resolve)
    socket.once("data", sockets.push(socket) === 1 ? first.resolve : second.resolve)
  })
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve))
  const tls = isSecure ? await Effect.runPromise(makeTls({ ca })) : undefined
  const calling = Effect.gen(function* () {
    const channel = yield* makeGrpcChannel(`127.0.0.1:${server.address().port}`, { handshakeTimeoutMs })
    const call = channel.unary(services.Health.methods.Check, health.HealthCheckRequest.create())
    yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.result(call), 5)))
    yield* Effect.promise(() => use({ first: first.promise, second: second.promise }))
  })
  await Effect.runPromise(
    calling.pipe(
      Effect.scoped,
      Effect.updateService(Security, (given) => ({ ...given, tls }))
    )
  )
  await closed.promise
  for (const socket of sockets) socket.destroy()
  server.close()
  return sockets.length
}

describe.each([false, true])("with TLS: %p", (isSecure) => {
  test("a channel gives up a handshake without an answer, and connects again", async () => {
    expect(await withSilentServer(isSecure, 300, ({ second }) => second)).toBeGreaterThan(1)
  }, 120_000)

  test("closing a channel closes a connection that is in its handshake", async () => {
    expect(await withSilentServer(isSecure, 600_000, ({ first }) => first)).toBe(1)
  }, 120_000)
})
