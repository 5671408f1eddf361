/**
 * No server accepts every client, or ignores a setting for security or data, unless it is told to. ReefKV does not count
 * the host `127.1` as loopback, but the system resolves it to 127.0.0.1. So even a missing refusal exposes nothing.
 */
import { expect, test } from "bun:test"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { directoryBytes, freeAddresses, makeWorkplace, spawnProcess } from "@reefkv/node/testing"

const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
const timeoutMs = 180_000
const [host] = freeAddresses(1)
const node = `node --data d --host ${host} --listen 127.1`
const scheduler = "scheduler --storage.data-dir d --server.addr"
const store = "store --storage.data-dir d --pd.endpoints 127.0.0.1:1"
const start = "start --stores 1 --port 0 --data d"
const kvConnect = "kv-connect --port 0 --data d"
const beyond = "is not a loopback address"

const makeShell = () => {
  const workplace = makeWorkplace()
  const started = []
  const run = (line: string, env = {}) => {
    started.push(spawnProcess({ name: line, main, args: line.split(" "), cwd: workplace.directory, env }))
    return started.at(-1)
  }
  return {
    directory: workplace.directory,
    run,
    refusalOf: async (line: string, env = {}) => {
      const child = run(line, env)
      await child.waitForLine(/^error: /)
      const { code, stderr } = await child.awaitEnd()
      expect(code, stderr).toBe(2)
      return stderr
    },
    [Symbol.asyncDispose]: async () => {
      await Promise.all(started.map((child) => (child.isRunning() ? child.kill() : child.ended)))
      await workplace[Symbol.asyncDispose]()
    }
  }
}

test.each([
  [
    `${node} --peers ${host},db-2,[fd00::3]:2380`,
    {},
    "reefkv ctl certs /etc/reefkv --hosts db-2,fd00::3 --clients admin"
  ],
  [`${scheduler} 127.1:0`, {}, beyond],
  [`${store} --server.addr 127.1:0 --server.status-addr 127.0.0.1:0`, {}, beyond],
  [`${store} --server.addr 127.0.0.1:0 --server.status-addr 127.1:0`, {}, beyond],
  [`${start} --host 127.1`, { REEFKV_SECURITY_INSECURE: "false" }, beyond],
  [`${kvConnect} --host 127.1`, {}, beyond],
  [`${scheduler} 127.0.0.1:0 --security.cert-path a --security.key-path b`, {}, "without security.ca-path"],
  [start, { REEFKV_SECURITY_CA_PATH: "a" }, "REEFKV_SECURITY_CA_PATH would be ignored"],
  [start, { REEFKV_STORAGE_DATA_DIR: "a" }, "REEFKV_STORAGE_DATA_DIR would be ignored"],
  [kvConnect, { REEFKV_SECURITY_CA_PATH: "a" }, "REEFKV_SECURITY_CA_PATH would be ignored"],
  [kvConnect, { REEFKV_STORAGE_DATA_DIR: "a" }, "REEFKV_STORAGE_DATA_DIR would be ignored"],
  ["dashboard d", { REEFKV_SECURITY_CA_PATH: "a" }, "REEFKV_SECURITY_CA_PATH would be ignored"],
  [`node --host ${host} --engine memory`, { REEFKV_NODE_DATA_DIR: "d" }, "the engine memory keeps no files"],
  [`${scheduler} 127.0.0.1:0 --engine memory`, {}, "the engine memory keeps no files"],
  [`${store} --server.addr 127.0.0.1:0 --engine memory`, {}, "the engine memory keeps no files"]
])(
  "reefkv %s with %j is refused, and writes nothing",
  async (line, env, cause) => {
    await using shell = makeShell()
    expect(await shell.refusalOf(line, env)).toContain(cause)
    expect(readdirSync(shell.directory)).toEqual([])
  },
  timeoutMs
)

test.each([
  [`${scheduler} 127.0.0.1:0 --insecure`, {}, /only this machine can connect/],
  [`${scheduler} 127.1:0`, { REEFKV_SECURITY_INSECURE: "true" }, /can connect without authentication/],
  [`${start} --host 127.1 --insecure`, {}, / is ready/],
  [`${kvConnect} --host 127.1`, { REEFKV_SECURITY_INSECURE: "true" }, /opens this database/],
  [`${kvConnect} --host 127.1`, { REEFKV_KV_CONNECT_TOKEN: "secret" }, /opens this database/]
])(
  "reefkv %s with %j starts",
  async (line, env, announcement) => {
    await using shell = makeShell()
    const server = shell.run(line, env)
    await server.waitForLine(announcement)
    expect(await server.stop()).toMatchObject({ code: 0 })
  },
  timeoutMs
)

test(
  "a node with data is told of --insecure first, and its directory is unchanged",
  async () => {
    await using shell = makeShell()
    const server = shell.run(`${node} --insecure`)
    await server.waitForLine(/can connect without authentication/)
    await server.stop()
    const before = directoryBytes(shell.directory)
    const refusal = await shell.refusalOf(node)
    expect(refusal).toMatch(/add --insecure.*A change to TLS needs all nodes stopped/s)
    expect(refusal).not.toContain("--hosts")
    expect(directoryBytes(shell.directory)).toEqual(before)
  },
  timeoutMs
)

test(
  "a CA allows any address, and a certificate alone needs --insecure",
  async () => {
    await using shell = makeShell()
    expect(await shell.run("ctl certs c").awaitEnd()).toMatchObject({ code: 0 })
    const withCertificate = `${scheduler} 127.1:0 --security.cert-path c/server.pem --security.key-path c/server-key.pem`
    for (const [flags, reach] of [
      ["--security.ca-path c/ca.pem", /can connect with a certificate/],
      ["--security.ca-path c/ca.pem --insecure", /can connect with a certificate/],
      ["--insecure", /can connect without authentication/]
    ]) {
      const server = shell.run(`${withCertificate} ${flags}`)
      await server.waitForLine(reach)
      expect(await server.stop()).toMatchObject({ code: 0 })
    }
  },
  timeoutMs
)

test(
  "ctl sends no token without TLS, and its commands without a cluster work beside one",
  async () => {
    await using shell = makeShell()
    const env = { REEFKV_TOKEN: "secret-token" }
    let received = ""
    using listener = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: {
        data(socket, bytes) {
          received += bytes.toString("latin1")
          socket.end()
        }
      }
    })
    const pd = `127.0.0.1:${listener.port}`
    expect(await shell.run("ctl certs c", env).awaitEnd()).toMatchObject({ code: 0 })
    for (const line of [`--pd ${pd} stores`, `--pd ${pd} get a`, `--pd http://${pd} --ca c/ca.pem stores`]) {
      expect((await shell.run(`ctl ${line}`, env).awaitEnd()).stderr).toContain("would be sent unencrypted")
    }
    expect(received).toBe("")
  },
  timeoutMs
)
