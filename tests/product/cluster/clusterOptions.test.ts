/** The refusals of the option `cluster` that come before a thread is started or a port is bound. */
import { expect, test } from "bun:test"
import { nodeFlags } from "../../../packages/reefkv/src/cluster/nodeFlags.ts"
import { KvError, open } from "../../../packages/reefkv/src/index.ts"

const tls = { ca: "ca.pem", cert: "server.pem", key: "server.key" }
const local = { host: "127.0.0.1", peers: "127.0.0.1" }

test.each([
  [{ host: "10.0.0.1", peers: "127.0.0.1" }, "10.0.0.1 is not a loopback address"],
  [{ host: "127.0.0.1", peers: ["127.0.0.1", "db-2:2380"] }, "db-2:2380 is not a loopback address"],
  [{ ...local, host: "127.0.0.1.example.org" }, "not a loopback address"],
  [{ ...local, host: "127.0.0.999" }, "not a loopback address"],
  [{ ...local, host: "0.0.0.0", insecure: false }, "insecure: true"],
  [{ ...local, host: "10.0.0.1", insecure: "false" }, "insecure must be true or false"],
  [{ ...local, host: "10.0.0.1", tls: {} }, "tls.ca must be"],
  [{ ...local, tls: { ...tls, key: undefined } }, "tls.key must be"],
  [{ ...local, tls, settings: { "security.cert-path": "" } }, "comes from the directory, host, peers or tls"],
  [{ ...local, listen: "0.0.0.0" }, "0.0.0.0 is not a loopback address"],
  [{ ...local, settings: { "node.listen": "0.0.0.0" } }, "comes from listen or probeAddr"],
  [{ ...local, listen: "" }, "listen must be an address"],
  [{ ...local, probeAddr: 2381 }, "probeAddr must be an address"],
  [{ ...local, settings: "x" }, "the options must be an object"],
  [{ ...local, host: undefined }, "host must be the address of this machine"],
  [{ ...local, peers: undefined }, "peers must name the first nodes"],
  [{ ...local, peers: " , " }, "peers must name the first nodes"],
  [{ ...local, peers: ["127.0.0.1", undefined] }, "peers must name the first nodes"],
  [{ ...local, peer: "x" }, "unknown option peer"]
])("%j is refused", (cluster, text) => {
  expect(() => nodeFlags("app.db", cluster)).toThrow(text)
})

test("addresses beyond loopback are allowed with tls, or in so many words", () => {
  const cluster = { host: "10.0.0.1", peers: "10.0.0.1, 10.0.0.2,10.0.0.3," }
  expect(nodeFlags("app.db", { ...cluster, tls })).toMatchObject({
    "node.peers": "10.0.0.1,10.0.0.2,10.0.0.3",
    "security.ca-path": "ca.pem"
  })
  expect(nodeFlags("app.db", { ...cluster, insecure: true })["node.host"]).toBe("10.0.0.1")
  expect(nodeFlags("app.db", { host: "[::1]:2380", peers: ["localhost", "127.8.0.255:1"] })).toBeDefined()
})

test("historyMs is the life time of old versions in the cluster", () => {
  expect(nodeFlags("app.db", local, 90_000)).toMatchObject({ "schedule.gc-life-time": "90000ms" })
  expect(nodeFlags("app.db", local, Number.POSITIVE_INFINITY)).toMatchObject({ "schedule.gc-mode": "off" })
  expect(() => nodeFlags("app.db", local, -1)).toThrow("historyMs must be")
})

test.each([
  [[undefined, { cluster: local }], "a node needs a directory"],
  [[":memory:", { cluster: local }], "a node needs a directory"],
  [[{ cluster: local }], "a node needs a directory"],
  [["app.db", { cluster: null }], "the options must be an object"],
  [["app.db", { cluster: { ...local, startTimeoutMs: "5" } }], "startTimeoutMs must be a positive number"],
  [["app.db", { directory: "other.db" }], "unknown option directory"],
  [[{}, {}], "the first must be the directory"]
])("open(...%j) rejects", async (args, text) => {
  const error = await open(...args).catch((error) => error)
  expect(error).toBeInstanceOf(KvError)
  expect(error).toMatchObject({ reason: "invalid-argument", message: expect.stringContaining(text) })
})
