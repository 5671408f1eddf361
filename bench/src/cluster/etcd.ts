/**
 * Three etcd processes on loopback with default durability, and the calls of the load generator to their leader:
 * `KV/Put`, linearizable `KV/Range`, and `KV/Txn` with N operations, the nearest request to a batch (atomic, and one log
 * entry).
 */
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { freePort } from "@reefkv/node/testing"
import { type Child, spawnChild, until } from "../process/child.ts"
import { threeOnLoopback } from "../process/Machine.ts"
import { headerBlock, LightConnection } from "./LightConnection.ts"
import { countFields, type Field, message, smallNumber } from "./message.ts"
import type { Done, Target } from "./Target.ts"

const startTimeoutMs = 30_000
/** With the default of 2 GB etcd refuses writes in a large load, because it keeps all versions of a key. */
const quotaBytes = 64 * 1024 ** 3

/** The installed version, or undefined if etcd is not installed. */
export const etcdVersion = (): string | undefined => {
  const ran = spawnSync("etcd", ["--version"], { encoding: "utf8" })
  return ran.status === 0 ? /etcd Version: (\S+)/.exec(ran.stdout)?.[1] : undefined
}

export interface EtcdTarget extends Target {
  /** A transaction that writes the key only if it exists. */
  putIfExists(key: Uint8Array, value: Uint8Array, done: Done): void
}

/** The members of one cluster. Each can be started again, with its data. */
export const planEtcd = (directory: string, flags: ReadonlyArray<string> = [], machines = threeOnLoopback) => {
  const ports = machines.map(({ host }) => ({ host, client: freePort(), peer: freePort() }))
  const cluster = ports.map(({ host, peer }, i) => `e${i}=http://${host}:${peer}`).join(",")
  const spawn = (i: number): Child => {
    const { client, host, peer } = ports[i]!
    return spawnChild(`etcd ${i}`, [
      ...[...machines[i]!.before, "etcd"],
      ...["--name", `e${i}`, "--data-dir", join(directory, `etcd-${i}`)],
      ...["--listen-client-urls", `http://${host}:${client}`, "--advertise-client-urls", `http://${host}:${client}`],
      ...["--listen-peer-urls", `http://${host}:${peer}`, "--initial-advertise-peer-urls", `http://${host}:${peer}`],
      ...flags,
      ...["--quota-backend-bytes", String(quotaBytes)],
      ...["--initial-cluster", cluster, "--initial-cluster-state", "new", "--logger", "zap", "--log-level", "error"]
    ])
  }
  const clientAddresses = ports.map(({ client, host }) => `${host}:${client}`)
  const leader = () =>
    until("etcd's leader", startTimeoutMs, async () => {
      for (const [i, address] of clientAddresses.entries()) if (await isLeader(address)) return i
      return undefined
    })
  return { clientPorts: ports.map(({ client }) => client), clientAddresses, spawn, leader }
}

export const startEtcd = async (directory: string, flags: ReadonlyArray<string> = []): Promise<EtcdTarget> => {
  const { clientPorts, leader, spawn } = planEtcd(directory, flags)
  const children = clientPorts.map((_, i) => spawn(i))
  const port = clientPorts[await leader()]!
  const connection = await LightConnection.open("127.0.0.1", port)
  const authority = `127.0.0.1:${port}`
  const kv = (method: string) => headerBlock(`/etcdserverpb.KV/${method}`, authority)
  const put = kv("Put")
  const range = kv("Range")
  const txn = kv("Txn")
  return {
    name: "etcd",
    pids: children.map(({ pid }) => pid),
    put: (key, value, done) =>
      connection.unary(put, putRequest(key, value), (reply) => done(reply !== undefined && reply.length > 0)),
    get: (key, done) =>
      connection.unary(range, message([{ number: 1, bytes: key }]), (reply) => done(hasPairs(reply, 1))),
    scan: (startKey, limit, done) => {
      const fields = message([
        { number: 1, bytes: startKey },
        { number: 2, bytes: lastKey }
      ])
      connection.unary(range, Buffer.concat([fields, smallNumber(3, limit)]), (reply) =>
        done(reply !== undefined && countFields(reply, pairsField) > 0)
      )
    },
    batchPut: (keys, values, done) => {
      const operations = keys.map((key, i) => operation(requestPut, putRequest(key, values[i]!)))
      connection.unary(txn, message(operations), (reply) => done(reply !== undefined && reply.length > 0))
    },
    batchGet: (keys, done) => {
      const operations = keys.map((key) => operation(requestRange, message([{ number: 1, bytes: key }])))
      connection.unary(txn, message(operations), (reply) => done(hasPairs(reply, keys.length)))
    },
    putIfExists: (key, value, done) => {
      const compare = { number: 1, bytes: versionAboveZero(key) }
      const request = message([compare, operation(requestPut, putRequest(key, value))])
      connection.unary(txn, request, (reply) => done(reply !== undefined && reply.length > 0))
    },
    close: async () => {
      connection.close()
      await Promise.all(children.map((child) => child.stop()))
    }
  }
}

/** As the end of a range it stands for the end of all keys. */
const lastKey = Uint8Array.of(0)
/** RangeResponse.kvs. */
const pairsField = 2

const putRequest = (key: Uint8Array, value: Uint8Array): Uint8Array =>
  message([
    { number: 1, bytes: key },
    { number: 2, bytes: value }
  ])

// Field numbers of RequestOp, which TxnRequest.success is a list of.
const requestRange = 1
const requestPut = 2
const operation = (kind: number, bytes: Uint8Array): Field => ({
  number: 2,
  bytes: message([{ number: kind, bytes }])
})

/** `Compare`: result (1) is GREATER (1), target (2) is VERSION (0, which is left out), key (3), version (4) is 0. */
const versionAboveZero = (key: Uint8Array): Uint8Array =>
  Buffer.concat([smallNumber(1, 1), message([{ number: 3, bytes: key }]), smallNumber(4, 0)])

/** A response without pairs has only a header of about 30 bytes. */
const emptyReplyBytesMax = 100
const hasPairs = (reply: Uint8Array | undefined, pairs: number): boolean =>
  reply !== undefined && reply.length > emptyReplyBytesMax * pairs

const isLeader = async (address: string): Promise<boolean> => {
  try {
    const response = await fetch(`http://${address}/v3/maintenance/status`, {
      method: "POST",
      body: "{}",
      proxy: false
    })
    const status = (await response.json()) as { leader?: string; header?: { member_id?: string } }
    return status.leader !== undefined && status.leader !== "0" && status.leader === status.header?.member_id
  } catch {
    return false
  }
}
