/**
 * The calls of a load to a cluster of ReefKV, each to the leader of the key's region. Batches are `RawBatchPut` and `RawBatchGet`,
 * one for each region. All of them go through `BatchCommands`, as from client-go.
 *
 * A region error (after a leader change or a split) fails the operation, and the client loads the regions again.
 */
import { encode, kvrpcpb } from "@reefkv/wire"
import { until } from "../process/child.ts"
import { type CommandKind, CommandStream, commandKind, type RequestField } from "./CommandStream.ts"
import { contextOf, type Route, routeOf, settleTimeoutMs } from "./control.ts"
import { headerBlock, LightConnection } from "./LightConnection.ts"
import { countFields, type Field } from "./message.ts"
import type { ReefCluster } from "./reefkv.ts"
import type { Done, Target } from "./Target.ts"

/** The way to the leader of a region. */
interface Lane {
  readonly commands: CommandStream
  /** The encoded context for requests to the region, built once. */
  readonly context: Field
  /** Exclusive; empty for the last region. */
  readonly endKey: Uint8Array
}

export const reefTarget = async (
  cluster: Pick<ReefCluster, "control" | "stop" | "stores">,
  name: string
): Promise<Target> => {
  const stores = new Map<string, { connection: LightConnection; commands: CommandStream }>()
  let routes: ReadonlyArray<Route> = []
  let lanes: ReadonlyArray<Lane> = []
  let refreshing: Promise<void> | undefined

  const connectTo = async (address: string) => {
    const known = stores.get(address)
    if (known !== undefined) return known
    const at = address.lastIndexOf(":")
    const connection = await LightConnection.open(address.slice(0, at), Number(address.slice(at + 1)))
    const commands = new CommandStream(connection, headerBlock("/tikvpb.Tikv/BatchCommands", address))
    const made = { connection, commands }
    stores.set(address, made)
    return made
  }
  const laneOf = async (route: Route): Promise<Lane> => ({
    commands: (await connectTo(route.address)).commands,
    context: { number: 1, bytes: encode(kvrpcpb.Context, contextOf(route)) },
    endKey: route.region.endKey
  })
  const refresh = async (): Promise<void> => {
    const found = await until("leaders of all regions", settleTimeoutMs, async () => {
      const all = await cluster.control.regions()
      return all.length === 0 ? undefined : all
    })
    const made: Array<Lane> = []
    for (const route of found) made.push(await laneOf(route))
    routes = found
    lanes = made
  }
  await refresh()
  const laneFor = (key: Uint8Array): Lane => lanes[routeOf(routes, key)]!
  /**
   * Fails the operation after the regions were loaded again, so that the load generator does not repeat calls to an old
   * leader.
   */
  const failed = (done: Done): void => {
    refreshing ??= refresh().finally(() => {
      refreshing = undefined
    })
    void refreshing.then(() => done(false))
  }
  /** Calls each of the regions that have some of these keys; succeeds if all of them do. */
  const callEach = (
    keys: ReadonlyArray<Uint8Array>,
    kind: CommandKind,
    fieldOf: (index: number) => RequestField,
    isGood: (reply: Uint8Array, keys: number) => boolean,
    done: Done
  ): void => {
    const groups = new Map<Lane, Array<RequestField>>()
    for (const [i, key] of keys.entries()) {
      const lane = laneFor(key)
      const group = groups.get(lane)
      if (group === undefined) groups.set(lane, [lane.context, fieldOf(i)])
      else group.push(fieldOf(i))
    }
    let left = groups.size
    let allGood = true
    for (const [lane, fields] of groups) {
      lane.commands.call(kind, fields, (reply) => {
        allGood &&= reply !== undefined && isGood(reply, fields.length - 1)
        left--
        if (left > 0) return
        if (allGood) done(true)
        else failed(done)
      })
    }
  }
  const scan = (startKey: Uint8Array, limit: number, done: Done): void => {
    const lane = laneFor(startKey)
    const request = [...getRequest(lane, startKey), { number: 3, value: limit }]
    lane.commands.call(commandKind.rawScan, request, (reply) => {
      if (reply === undefined || countFields(reply, regionErrorField) > 0) return failed(done)
      const left = limit - countFields(reply, pairsField)
      if (left > 0 && lane.endKey.length > 0) scan(lane.endKey, left, done)
      else done(true)
    })
  }
  return {
    name,
    pids: cluster.stores.map(({ child }) => child.pid),
    put: (key, value, done) => {
      const lane = laneFor(key)
      lane.commands.call(commandKind.rawPut, putRequest(lane, key, value), (reply) =>
        isEmpty(reply) ? done(true) : failed(done)
      )
    },
    get: (key, done) => {
      const lane = laneFor(key)
      lane.commands.call(commandKind.rawGet, getRequest(lane, key), (reply) =>
        reply !== undefined && reply[0] === valueTag ? done(true) : failed(done)
      )
    },
    scan,
    batchPut: (keys, values, done) =>
      callEach(keys, commandKind.rawBatchPut, (i) => pairField(keys[i]!, values[i]!), isEmpty, done),
    batchGet: (keys, done) => {
      const keyField = (i: number): Field => ({ number: 2, bytes: keys[i]! })
      const hasAll = (reply: Uint8Array, wanted: number): boolean => countFields(reply, pairsField) === wanted
      callEach(keys, commandKind.rawBatchGet, keyField, hasAll, done)
    },
    close: async () => {
      for (const { connection } of stores.values()) connection.close()
      await cluster.stop()
    }
  }
}

/** RawGetResponse.value. */
const valueTag = 3 * 8 + 2

// Fields of RawScanResponse and RawBatchGetResponse.
const regionErrorField = 1
const pairsField = 2

const putRequest = (lane: Lane, key: Uint8Array, value: Uint8Array): ReadonlyArray<Field> => [
  lane.context,
  { number: 2, bytes: key },
  { number: 3, bytes: value }
]
const getRequest = (lane: Lane, key: Uint8Array): ReadonlyArray<Field> => [lane.context, { number: 2, bytes: key }]

/** An element of RawBatchPutRequest.pairs. */
const pairField = (key: Uint8Array, value: Uint8Array): RequestField => ({
  number: 2,
  fields: [
    { number: 2, bytes: key },
    { number: 3, bytes: value }
  ]
})

/** The response to a successful put has no fields. */
const isEmpty = (reply: Uint8Array | undefined): boolean => reply !== undefined && reply.length === 0
