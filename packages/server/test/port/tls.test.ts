/** A port with TLS: who may connect, what the others learn, and new certificates without a restart. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { get } from "node:https"
import { connect } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect as connectTls } from "node:tls"
import {
  type KeyPair,
  loadIssuer,
  makeGrpcChannel,
  makeGrpcServer,
  makeHealth,
  makeTls,
  Security,
  type TlsFiles
} from "@reefkv/rpc"
import { health, services } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { scaled } from "../../../node/src/testing/deadlines.ts"
import { json, makeHttpServer } from "../../src/port/HttpServer.ts"
import { listen } from "../../src/port/OnePort.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-tls-"))
const path = (name: string) => join(folder, name)
const write = (name: string, { cert, key }: KeyPair) => {
  writeFileSync(path(`${name}.pem`), cert)
  writeFileSync(path(`${name}-key.pem`), key)
}
const filesOf = (name: string, ca = "ca"): TlsFiles => ({
  ca: path(`${ca}.pem`),
  cert: path(`${name}.pem`),
  key: path(`${name}-key.pem`)
})

const { issue, makeAuthority } = await loadIssuer()
let authority: KeyPair
let other: KeyPair
beforeAll(async () => {
  authority = await makeAuthority("ours", 1)
  other = await makeAuthority("theirs", 1)
  write("ca", authority)
  write("other-ca", other)
  write("server", await issue(authority, { name: "server", hosts: ["localhost", "127.0.0.1"], days: 1 }))
  write("client", await issue(authority, { name: "client", days: 1 }))
  write("foreign", await issue(other, { name: "client", days: 1 }))
})
afterAll(() => rmSync(folder, { recursive: true }))

const withFiles = <A, E, R>(files: TlsFiles | undefined, body: Effect.Effect<A, E, R>) =>
  Effect.gen(function* () {
    const tls = files === undefined ? undefined : yield* makeTls(files)
    return yield* Effect.provideService(body, Security, { tls })
  })

const openPort = (files: TlsFiles = filesOf("server"), firstBytesDeadlineMs = scaled(60_000)) =>
  withFiles(
    files,
    Effect.gen(function* () {
      const grpc = yield* makeGrpcServer({ bindings: makeHealth(["x"]).bindings, graceMs: 0 })
      const http = yield* makeHttpServer(({ path }) => Effect.succeed(json(path)))
      const onGrpc = grpc.accept
      const port = yield* listen({ host: "127.0.0.1", port: 0, onGrpc, onHttp: http.accept, firstBytesDeadlineMs })
      return { ...port, grpc }
    })
  )

const check = (address: string, files: TlsFiles | undefined) =>
  withFiles(
    files,
    Effect.scoped(
      Effect.gen(function* () {
        const channel = yield* makeGrpcChannel(address)
        const { Check } = services.Health.methods
        return (yield* channel.unary(Check, health.HealthCheckRequest.create(), { timeoutMs: scaled(60_000) })).status
      })
    )
  )
const problemOf = (address: string, files: TlsFiles | undefined) =>
  Effect.map(Effect.flip(check(address, files)), ({ message }) => message)
const run = <A, E>(body: Effect.Effect<A, E, Scope.Scope>) => Effect.runPromise(Effect.scoped(body))

/** What the server says until it closes the connection. */
const conversation = (port: number, first: string): Promise<string> =>
  new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => socket.write(first))
    let said = ""
    socket.on("data", (chunk) => {
      said += chunk.toString("latin1")
    })
    socket.on("error", () => {})
    socket.on("close", () => resolve(said))
  })

const getHttps = (port: number, files: TlsFiles) =>
  Effect.flatMap(makeTls(files), (tls) =>
    Effect.callback<string>((resume) => {
      const { ca, cert, key } = tls.current()
      get({ host: "127.0.0.1", port, path: "/hello", ca, cert, key, agent: false }, (response) => {
        response.on("data", (chunk) => resume(Effect.succeed(String(chunk))))
      })
    })
  )

describe("a port with TLS", () => {
  test("serves gRPC and HTTP to clients with a certificate of the CA", () =>
    run(
      Effect.gen(function* () {
        const port = yield* openPort()
        expect(yield* check(port.address, filesOf("client"))).toBe(1)
        expect(yield* getHttps(port.port, filesOf("client"))).toBe('"/hello"\n')
        expect(port.counters).toMatchObject({ grpc: 1, http: 1, insecure: 0 })
      })
    ))

  test("refuses all other clients, which learn why", () =>
    run(
      Effect.gen(function* () {
        const { address } = yield* openPort()
        const not = "No connection established: "
        const ca = path("ca.pem")
        expect(yield* problemOf(address, { ca })).toBe(
          `${not}the server accepts only clients with a certificate: give cert and key`
        )
        expect(yield* problemOf(address, filesOf("foreign"))).toBe(
          `${not}the server closed the connection; it may not accept this client's certificate`
        )
        expect(yield* problemOf(address, filesOf("client", "other-ca"))).toBe(
          `${not}the server's certificate is not signed by the given CA`
        )
        expect(yield* problemOf(address, undefined)).toBe(
          `${not}the server does not answer in gRPC; it may need TLS, which this client does not use`
        )
      })
    ))

  test("a client finds out that the certificate is for another address", () =>
    run(
      Effect.gen(function* () {
        write("elsewhere", yield* Effect.promise(() => issue(authority, { name: "x", hosts: ["10.0.0.1"], days: 1 })))
        const { address } = yield* openPort(filesOf("elsewhere"))
        expect(yield* problemOf(address, filesOf("client"))).toBe(
          "No connection established: the server's certificate is not for 127.0.0.1, but for 10.0.0.1"
        )
      })
    ))

  test("without a CA, clients need no certificate", () =>
    run(
      Effect.gen(function* () {
        const { cert, key } = filesOf("server")
        const { address } = yield* openPort({ cert, key })
        expect(yield* check(address, { ca: path("ca.pem") })).toBe(1)
      })
    ))

  test("selects h2 for gRPC, as grpc-go demands, and HTTP/1.1 for browsers, which offer both", () =>
    run(
      Effect.gen(function* () {
        const port = yield* openPort()
        const { ca, cert, key } = (yield* makeTls(filesOf("client"))).current()
        const selected = (...ALPNProtocols: ReadonlyArray<string>) =>
          Effect.callback<unknown>((resume) => {
            const options = { ca, cert, key, port: port.port, host: "127.0.0.1", ALPNProtocols: [...ALPNProtocols] }
            const socket = connectTls(options, () => {
              resume(Effect.succeed(socket.alpnProtocol))
              socket.destroy()
            })
          })
        expect(yield* selected("h2")).toBe("h2")
        expect(yield* selected("h2", "http/1.1")).toBe("http/1.1")
      })
    ))

  test("new connections use changed certificates; files that do not fit together change nothing", () =>
    run(
      Effect.gen(function* () {
        write("renewed", yield* Effect.promise(() => issue(authority, { name: "s", hosts: ["127.0.0.1"], days: 1 })))
        write("renewed-ca", authority)
        const port = yield* openPort(filesOf("renewed", "renewed-ca"))
        expect(yield* check(port.address, filesOf("client"))).toBe(1)

        const next = yield* Effect.promise(() => issue(other, { name: "s", hosts: ["127.0.0.1"], days: 1 }))
        writeFileSync(path("renewed.pem"), next.cert)
        expect(yield* check(port.address, filesOf("client"))).toBe(1)

        write("renewed", next)
        write("renewed-ca", other)
        expect(yield* check(port.address, filesOf("foreign", "other-ca"))).toBe(1)
        expect(yield* problemOf(port.address, filesOf("client"))).toContain("not signed by the given CA")
      })
    ))
})

describe("strangers at a port with TLS", () => {
  // Bun never renegotiates, so this needs Node.
  test.skipIf(Bun.which("node") === null)(
    "a client cannot change its certificate by renegotiation",
    async () => {
      const entrypoints = [join(import.meta.dir, "../support/renegotiate.ts")]
      await Bun.build({ entrypoints, target: "node", outdir: folder, naming: "renegotiate.mjs" })
      const pems = ["ca.pem", "server.pem", "server-key.pem"].map((name) => readFileSync(path(name), "utf8"))
      await using child = Bun.spawn(["node", path("renegotiate.mjs"), ...pems])
      expect(await child.stdout.text()).toBe("refused refused\n")
    },
    120_000
  )

  test("plain HTTP gets an answer that names TLS; other bytes and silence end the connection; nothing is left", () =>
    run(
      Effect.gen(function* () {
        const port = yield* openPort(filesOf("server"), 50)
        const say = (text: string) => Effect.promise(() => conversation(port.port, text))
        expect(yield* say("GET / HTTP/1.1\r\n\r\n")).toContain("this port needs TLS")
        // The beginning of a handshake, and nothing more.
        yield* say("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03")
        yield* say("\x16 no handshake ".repeat(1000))
        expect(port.counters).toMatchObject({ grpc: 0, http: 0, silent: 1, insecure: 2 })
        expect(port.openConnections()).toBe(0)
        expect(port.grpc.stats().connections).toBe(0)
      })
    ))

  test("connections of clients that disconnect are released", () =>
    run(
      Effect.gen(function* () {
        const port = yield* openPort()
        const { ca, cert, key } = (yield* makeTls(filesOf("client"))).current()
        const leave = (how: "end" | "destroy") =>
          Effect.callback<void>((resume) => {
            const options = { ca, cert, key, port: port.port, host: "127.0.0.1", ALPNProtocols: ["h2"] }
            const socket = connectTls(options, () => {
              socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
              socket.on("close", () => resume(Effect.void))
              socket.once("data", () => socket[how]())
            })
            socket.on("error", () => {})
          })
        yield* Effect.all([leave("end"), leave("destroy"), leave("end"), leave("destroy")], { concurrency: 4 })
        // The server's side closes a few turns later.
        while (port.openConnections() > 0) yield* Effect.promise(() => new Promise((resolve) => setImmediate(resolve)))
        expect(port.grpc.stats()).toMatchObject({ openCalls: 0, openStreams: 0, connections: 0 })
      })
    ))
})
