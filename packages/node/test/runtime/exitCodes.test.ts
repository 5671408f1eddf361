/** A server exits with 2 only for invalid settings, because systemd never restarts it after that code. */
import { afterEach, describe, expect, mock, spyOn, test } from "bun:test"
import dns from "node:dns"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Clock, Effect, Exit, Layer, Scope } from "effect"
import { Command } from "effect/cli"
import { nodeCommand, schedulerCommand, storeCommand } from "../../src/programs.ts"
import { printFailure } from "../../src/runtime/runProcess.ts"
import { freeAddresses } from "../../src/testing/freeAddresses.ts"

const ownEnv = { ...process.env }
afterEach(() => {
  mock.restore()
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) delete process.env[name]
  Object.assign(process.env, ownEnv)
})

const servers = {
  node: { command: nodeCommand, data: "node.data-dir", address: "node.host" },
  scheduler: { command: schedulerCommand, data: "storage.data-dir", address: "server.addr" },
  store: { command: storeCommand, data: "storage.data-dir", address: "server.addr" }
}

/** A fault prepares the machine, and returns the flags. */
const makeMachine = (cleanup: AsyncDisposableStack, server: keyof typeof servers) => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-exit-"))
  cleanup.defer(() => rmSync(folder, { recursive: true }))
  const at = (name: string) => join(folder, name)
  const file = (name: string, text = "") => {
    mkdirSync(dirname(at(name)), { recursive: true })
    writeFileSync(at(name), text)
    return at(name)
  }
  const listen = () => {
    const { port } = cleanup.adopt(
      Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response(null, { status: 503 }) }),
      (one) => void one.stop(true)
    )
    return `127.0.0.1:${port}`
  }
  return { ...servers[server], at, file, listen, cleanup }
}
type Machine = ReturnType<typeof makeMachine>
type Fault = readonly [said: string, servers: RegExp, flags: (machine: Machine) => object | Promise<object>]

const [all, withBackup] = [/./, /node|scheduler/]
const tls = (path: string) => ({ "security.ca-path": path, "security.cert-path": path, "security.key-path": path })

const invalid: ReadonlyArray<Fault> = [
  ["not valid TOML", all, ({ file }) => ({ config: file("a.toml", "[") })],
  ["unknown key", all, ({ file }) => ({ config: file("a.toml", "[log]\nlevl = 1") })],
  ["not UTF-8", all, ({ file }) => ({ config: file("a.toml", "\0[\0") })],
  ["expected one of", all, () => ({ engine: "lmdb" })],
  ["log.level", all, ({ at }) => ({ "log.level": "loud", engine: at("absent.js") })],
  ["give only one of them", all, () => ({ engine: "memory", "storage.engine": "sqlite" })],
  ["keeps no files", all, () => ({ engine: "memory" })],
  ["host:port", all, ({ address }) => ({ [address]: "127.0.0.1:65536" })],
  ["every client is accepted", all, ({ at }) => ({ "security.cert-path": at("a") })],
  ["the ports have no TLS", all, ({ at }) => ({ "security.ca-path": at("a") })],
  ["raftstore.lease", /node|store/, () => ({ "raftstore.lease": "10s", "raftstore.election-ticks": "10" })],
  ["schedule.max-replicas", /node|scheduler/, () => ({ "schedule.max-replicas": "0" })],
  ["server.labels", /store/, () => ({ "server.labels": "zone" })],
  ["tracing.endpoint", /store/, () => ({ "tracing.endpoint": "nowhere" })],
  ["server.initial-cluster", /scheduler/, () => ({ "server.initial-cluster": "a=b=c" })],
  ["recovery.cluster-id", /node|scheduler/, () => ({ "recovery.cluster-id": "x" })],
  ["listed twice", /node/, () => ({ "node.peers": "127.0.0.1,127.0.0.1" })],
  ["node.stores", /node/, () => ({ "node.stores": "0" })],
  ["needs backup.to", withBackup, ({ at }) => ({ "backup.key-file": at("key") })],
  ["backup.keep", withBackup, ({ at }) => ({ "backup.to": at("archive"), "backup.keep": "1ms" })],
  ["mistyped URL", withBackup, () => ({ "backup.to": "s3:bucket" })],
  ["S3 endpoint", withBackup, () => ({ "backup.to": "s3://bucket", "backup.s3-endpoint": "nowhere" })],
  ["is not a key", withBackup, ({ at, file }) => ({ "backup.to": at("archive"), "backup.key-file": file("key", "x") })]
]

const withCredentialsOf =
  (command: string) =>
  ({ file, listen }: Machine) => {
    for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) delete process.env[name]
    Object.assign(process.env, {
      AWS_CONFIG_FILE: file("config", `[default]\ncredential_process = ${command}`),
      AWS_SHARED_CREDENTIALS_FILE: file("credentials"),
      AWS_EC2_METADATA_DISABLED: "true"
    })
    return { "backup.to": "s3://bucket", "backup.s3-endpoint": `http://${listen()}` }
  }

const passing: ReadonlyArray<Fault> = [
  ["a.toml: cannot be read", all, ({ at }) => ({ config: at("unmounted/a.toml") })],
  ["there is no file", all, ({ at }) => ({ engine: at("unmounted/engine.js") })],
  ["a.pem cannot be read", all, ({ at }) => tls(at("unmounted/a.pem"))],
  ["has no certificate", all, ({ file }) => tls(file("half-written.pem"))],
  ["the port is in use", all, ({ address, listen }) => ({ [address]: listen() })],
  ["the port is in use", /node/, ({ listen }) => ({ "node.probe-addr": listen() })],
  ["not a directory", all, ({ data, file }) => ({ [data]: join(file("file"), "data") })],
  ["does not belong to a node", /node/, ({ data, file }) => ({ [data]: dirname(file("mount/NOT_MOUNTED")) })],
  [
    "has this directory open",
    all,
    async ({ at, cleanup, data }) => {
      const { SqliteEngine } = await import("@reefkv/engine-sqlite")
      const directory = at(data === "node.data-dir" ? "data/scheduler" : "data")
      const scope = Scope.makeUnsafe()
      await Effect.runPromise(Layer.buildWithScope(SqliteEngine.layer({ directory }), scope))
      cleanup.defer(() => Effect.runPromise(Scope.close(scope, Exit.void)))
      return {}
    }
  ],
  [
    "its own name does not resolve",
    /node/,
    () => {
      spyOn(dns.promises, "lookup").mockRejectedValue(Object.assign(new Error("unknown"), { code: "ENOTFOUND" }))
      // Each reading of the clock is a minute later, so that the node does not wait for its name.
      let minutes = 0n
      spyOn(Effect.runSync(Clock.Clock), "monotonicTimeNanosUnsafe").mockImplementation(
        () => ++minutes * 60_000_000_000n
      )
      return { "node.host": "node.test", "security.insecure": "true" }
    }
  ],
  ["key file cannot be read", withBackup, ({ at }) => ({ "backup.to": at("archive"), "backup.key-file": at("key") })],
  ["is empty", withBackup, ({ at, file }) => ({ "backup.to": at("archive"), "backup.key-file": file("key") })],
  ["credential_process, has failed", withBackup, withCredentialsOf("false")],
  [
    "the result needs the strings",
    withBackup,
    withCredentialsOf(`echo '{"Version":1,"AccessKeyId":"","SecretAccessKey":""}'`)
  ]
]

describe.each(["node", "scheduler", "store"] as const)("a %s", (server) => {
  const cases = [...invalid.map((fault) => [2, ...fault] as const), ...passing.map((fault) => [1, ...fault] as const)]

  test.each(cases.filter(([, , names]) => names.test(server)))(
    "exits with %d for: %s",
    async (code, said, _, flagsOf) => {
      await using cleanup = new AsyncDisposableStack()
      const machine = makeMachine(cleanup, server)
      const flags = {
        [machine.data]: machine.at("data"),
        [machine.address]: freeAddresses(1)[0],
        ...(server === "store" && { "server.status-addr": "127.0.0.1:0", "pd.endpoints": machine.listen() }),
        "log.level": "error",
        ...(await flagsOf(machine))
      }
      const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
      const run = Command.runWith(machine.command({}), { version: "0" })(args)
      const exit = await Effect.runPromiseExit(Effect.provide(run, NodeServices.layer))
      const printed = spyOn(console, "error").mockImplementation(() => {})
      expect([printFailure(exit.cause), printed.mock.calls.join()]).toEqual([code, expect.stringContaining(said)])
    }
  )
})
