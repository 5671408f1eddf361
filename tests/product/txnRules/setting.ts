/** The setting of the commit sweep, with a client whose requests are recorded. */
import type { BatchedRequest } from "../../../packages/client/src/store/BatchLane.ts"
import { makeWorld, type Servers } from "../commitSweep/World.ts"

export const text = (value: Uint8Array | undefined) => value && new TextDecoder().decode(value)

export const start = async (servers: Servers = "ReefKV", options = {}) => {
  const world = await makeWorld(servers, options)
  const sent: Array<BatchedRequest> = []
  const client = await world.connect((request, network) => {
    sent.push(request)
    return network(request)
  })
  await world.run(client.snapshot().batchGet(["a", "x"]))
  sent.length = 0
  const requests = (name: BatchedRequest["case"]) => sent.filter((one) => one.case === name).map(({ value }) => value)
  return Object.assign(world, {
    client,
    sent,
    requests,
    pause: (ms: number) => world.clock.pause(ms),
    /** The keys of each lock request so far. */
    locked: () => requests("pessimisticLock").map(({ mutations }) => mutations.map(({ key }) => world.decoded(key))),
    unlocked: () => requests("pessimisticRollback").flatMap(({ keys }) => keys.map(world.decoded)),
    rivalPut: (key: string, value = "rival") => world.rival.transactionAsync((txn) => txn.put(key, value)),
    /** The rival locks the key, and keeps the lock for `ms`. */
    rivalLock: (key: string, ms: number) =>
      new Promise<void>((onLocked, onError) => {
        const body = async (txn) => {
          onLocked(await world.run(txn.lock([key])))
          await world.clock.pause(ms)
        }
        world.rival.transactionAsync(body, { timeoutMs: ms + 1_000 }).catch(onError)
      }),
    stored: async (key: string) => text(await world.rival.snapshot().getAsync(key)),
    /** The virtual milliseconds that `work` takes. */
    msOf: async (work: () => Promise<unknown>) => {
      const sinceMs = world.clock.nowMs()
      await work()
      return world.clock.nowMs() - sinceMs
    }
  })
}
export type Setting = Awaited<ReturnType<typeof start>>

export const failure = (call: Promise<unknown>) => call.catch((error) => error)
