/** Which processes a node is made of, and which settings it refuses. */
import { expect, test } from "bun:test"
import { decodeConfig, nodeKeys } from "@reefkv/server"
import { Effect } from "effect"
import { nodeParts } from "../../src/node/nodeParts.ts"

const partsOf = (host: string, peers: string, entries: ReadonlyArray<string> = []) =>
  Effect.flatMap(
    decodeConfig(nodeKeys, {
      flags: {
        "node.host": host,
        ...(peers && { "node.peers": peers }),
        "node.data-dir": "/d",
        "schedule.max-replicas": "5"
      }
    }),
    (values) => nodeParts(values, entries)
  )

test("a listed host runs a scheduler and a store", () => {
  const { member, store } = Effect.runSync(partsOf("h1", "h1:2379,h2:1,::1", ["store", "scheduler", "lost+found"]))
  const peers = ["h1:2379", "h2:1", "[::1]:2379"]
  expect(member).toMatchObject({
    server: { addr: "h1:2379", initialCluster: peers },
    storage: { dataDir: "/d/scheduler" },
    schedule: { maxReplicas: 5 }
  })
  expect(store).toMatchObject({
    server: { addr: "h1:20160", statusAddr: "h1:20180" },
    pd: { endpoints: peers },
    storage: { dataDir: "/d/store" }
  })
})

test("the store of a later node also asks its own node, and a node without peers is listed alone", () => {
  expect(Effect.runSync(partsOf("h4", "h1")).store.pd.endpoints).toEqual(["h4:2379", "h1:2379"])
  expect(Effect.runSync(partsOf("h4", "")).member.server.initialCluster).toEqual(["h4:2379"])
})

test("the label host is the node's host unless it is given", () => {
  const labelsOf = (flags: Record<string, string>) =>
    Effect.runSync(Effect.flatMap(decodeConfig(nodeKeys, { flags }), (values) => nodeParts(values, []))).store.server
      .labels
  expect(labelsOf({ "node.host": "h1:7001", "server.labels": "zone=a" })).toEqual(["zone=a", "host=h1"])
  expect(labelsOf({ "node.host": "::1" })).toEqual(["host=--1"])
  expect(labelsOf({ "node.host": "h1", "server.labels": "host=big" })).toEqual(["host=big"])
})

test("nodes that differ in their port let the system choose the other ports", () => {
  expect(Effect.runSync(partsOf("h1:7001", "")).store.server).toMatchObject({ addr: "h1:0", statusAddr: "h1:0" })
})

const partsWith = (flags: Record<string, string>) =>
  Effect.flatMap(decodeConfig(nodeKeys, { flags: { "node.host": "h1", ...flags } }), (values) => nodeParts(values, []))

test("a node listens on one address and advertises another", () => {
  const { member, store } = Effect.runSync(partsWith({ "node.listen": "::" }))
  expect(member.server).toMatchObject({ addr: "[::]:2379", advertiseAddr: "h1:2379", name: "h1:2379" })
  expect(store.server).toMatchObject({ addr: "[::]:20160", advertiseAddr: "h1:20160", statusAddr: "[::]:20180" })
  const listenOf = (listen: string) =>
    Effect.runSync(partsWith({ "node.host": "h1:7001", "node.listen": listen })).listen
  expect([listenOf("0.0.0.0").port, listenOf("0.0.0.0:2379").port]).toEqual([7001, 2379])
})

test.each([
  ["node.listen", "a b", "node.listen: expected a host or host:port"],
  ["node.listen", "0.0.0.0:0", "node.listen: others cannot connect to port 0"],
  ["node.probe-addr", "2381", "node.probe-addr: expected host:port"],
  ["node.probe-addr", "0.0.0.0:0", "node.probe-addr: others cannot connect to port 0"]
])("%s = %s is refused", (key, value, text) =>
  expect(Effect.runSync(Effect.flip(partsWith({ [key]: value }))).message).toContain(text)
)

test.each([
  ["0.0.0.0", "h1", [], "other nodes cannot connect"],
  ["h 1", "h1", [], 'expected a host or host:port, got "h 1"'],
  ["h1", "h1,h1:2379", [], "h1:2379 is listed twice"],
  ["h1", "h1", ["data.sqlite"], "which does not belong to a node"]
])("host %s with peers %s and the files %p is refused", (host, peers, entries, text) =>
  expect(Effect.runSync(Effect.flip(partsOf(host, peers, entries))).message).toContain(text)
)

test("only a lease of 0s also turns off the lease of the node's scheduler", () => {
  const hasLease = (lease: string) => Effect.runSync(partsWith({ "raftstore.lease": lease })).member.server.leaderLease
  expect(["0s", "300ms"].map(hasLease)).toEqual([false, true])
})
