/**
 * One attempt of a pessimistic transaction in two phases, with the requests of TiKV's client-go. Unlike ReefKV's client,
 * it takes a timestamp for each lock, and chooses another primary key after a failed statement. It sends one key per
 * request, and gives up at the lock of another transaction.
 */
import { kvrpcpb } from "@reefkv/wire"
import { batchedMethods } from "../../../../packages/client/test/tikv/batched.ts"
import { errorsIn } from "../accidents.ts"
import type { StoreView } from "../StoreView.ts"
import type { Network, World } from "../World.ts"

const { Mutation, Op, PrewriteRequest_PessimisticAction: Action } = kvrpcpb
const lockTtlMs = 3_000
const heartBeatMs = 1_000
const resendMs = 500

class Ended extends Error {
  readonly reason: string
  constructor(reason: string) {
    super(reason)
    this.reason = reason
  }
}

export const clientGo =
  (world: World, view: StoreView, network: Network, nameOf: (key: Uint8Array) => string) =>
  async (body: (txn: object) => Promise<void>, { timeoutMs }): Promise<void> => {
    const { clock } = world
    const startMs = clock.nowMs()
    const startVersion = await world.timestamp()
    const ttlMs = () => Math.ceil(clock.nowMs() - startMs) + lockTtlMs
    let primary: string | undefined
    let forUpdateTs = startVersion
    let isRunning = true
    let isCommitSent = false
    const locked: Array<string> = []
    const writes = new Map<string, Uint8Array>()

    /** Returns the reply, or undefined at the timeout. */
    const send = async (name: string, key: string, fields: object) => {
      for (const endMs = clock.nowMs() + timeoutMs; clock.nowMs() < endMs; await clock.pause(resendMs)) {
        const context = await view.contextOf(key)
        const value = batchedMethods.get(name).request.create({ context, startVersion, forUpdateTs, ...fields })
        const reply = await network({ case: name, value })
        if (reply !== "lost" && reply.value.regionError === undefined) return reply
      }
      return undefined
    }
    const demand = async (name: string, key: string, fields: object) => {
      const reply = await send(name, key, fields)
      if (reply === undefined) throw new Ended(isCommitSent ? "undetermined" : "deadline")
      if (errorsIn(reply).length > 0) throw new Ended("conflict")
      return reply.value
    }
    const lock = async (key: string): Promise<Uint8Array> => {
      forUpdateTs = await world.timestamp()
      const mutations = [Mutation.create({ op: Op.PessimisticLock, key: view.encoded(key) })]
      const fields = { mutations, primaryLock: view.encoded(primary ?? key), lockTtl: ttlMs(), returnValues: true }
      return (await demand("pessimisticLock", key, { ...fields, minCommitTs: forUpdateTs + 1n })).values[0]
    }
    const beat = async (): Promise<void> => {
      for (await clock.pause(heartBeatMs); isRunning; await clock.pause(heartBeatMs)) {
        if (primary === undefined) continue
        await send("txnHeartBeat", primary, { primaryLock: view.encoded(primary), adviseLockTtl: ttlMs() })
      }
    }
    const commit = async (): Promise<void> => {
      for (const [key, value] of writes) {
        await demand("prewrite", key, {
          mutations: [Mutation.create({ key: view.encoded(key), value })],
          pessimisticActions: [Action.DO_PESSIMISTIC_CHECK],
          primaryLock: view.encoded(primary),
          lockTtl: ttlMs(),
          minCommitTs: forUpdateTs + 1n
        })
      }
      const commitVersion = await world.timestamp()
      const fieldsFor = (key: string) => ({ keys: [view.encoded(key)], commitVersion })
      isCommitSent = true
      await demand("commit", primary, fieldsFor(primary))
      for (const key of writes.keys()) if (key !== primary) void send("commit", key, fieldsFor(key))
    }

    void beat()
    try {
      await body({
        getForUpdate: async (bytes: Uint8Array) => {
          const value = await lock(nameOf(bytes))
          locked.push(nameOf(bytes))
          primary ??= nameOf(bytes)
          return value
        },
        lockAndUndo: async (bytes: Uint8Array) => {
          await lock(nameOf(bytes))
          await demand("pessimisticRollback", nameOf(bytes), { keys: [view.encoded(nameOf(bytes))] })
        },
        put: (bytes: Uint8Array, value: Uint8Array) => writes.set(nameOf(bytes), value)
      })
      await commit()
    } catch (error) {
      // After a commit request, only other transactions roll back: they decide at the primary key.
      if (!isCommitSent) for (const key of locked) void send("batchRollback", key, { keys: [view.encoded(key)] })
      throw error
    } finally {
      isRunning = false
    }
  }
