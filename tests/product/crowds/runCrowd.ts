/** Runs one case of the sweep on virtual time, and counts its runs and requests. */
import { makeWorld, type Servers } from "../commitSweep/World.ts"
import { crowds, layouts, operationsOf, upTo } from "./crowds.ts"

export interface Case {
  readonly crowd: string
  readonly layout: keyof typeof layouts
  readonly callers: number
  readonly clients: number
  /** How long each run of a function waits between its reads and its writes. */
  readonly waitMs: number
  /** A store of 0.14 ignores `noLocksInDoubt`, and offers no turns. */
  readonly servers: Servers | "0.14"
}

/** The time that each request takes to reach the store. */
export const travelMs = 1
const otherEveryMs = 20

export const runCrowd = async ({ callers, clients, crowd, layout, servers, waitMs }: Case) => {
  const { other, read } = crowds[crowd]
  await using world = await makeWorld(servers === "TiKV" ? "TiKV" : "ReefKV", { offersTurns: servers === "ReefKV" })
  const { clock } = world
  const operations = (txn) => operationsOf(world, layouts[layout], txn)
  // Nothing times out, so that a slow crowd shows in the counts and in its time.
  const options = { timeoutMs: 3_600_000 }
  const seen = { requests: 0, runsMax: 0, otherMsMax: 0 }

  // The requests of one moment share a timer, and arrive together, as in a batch.
  let arrival: Promise<void> | undefined
  const send = async (request, network) => {
    seen.requests++
    if (servers === "0.14" && request.value.reads) request.value.reads.noLocksInDoubt = false
    arrival ??= clock.pause(travelMs).then(() => (arrival = undefined))
    await arrival
    return network(request)
  }
  const connected = await Promise.all(upTo(clients).map(() => world.connect(send)))
  await Promise.all(connected.map((client) => world.run(client.snapshot().batchGet(["a", "x"]))))
  seen.requests = 0

  const allHaveRead = Promise.withResolvers<void>()
  let reads = 0
  const call = async (id: number) => {
    let runs = 0
    const result = await connected[id % clients].transactionAsync(async (txn) => {
      const write = await read(operations(txn), id)
      if (++runs === 1 && ++reads === callers) allHaveRead.resolve()
      await allHaveRead.promise
      if (waitMs > 0) await clock.pause(waitMs)
      return write()
    }, options)
    seen.runsMax = Math.max(seen.runsMax, runs)
    return result
  }
  let isOver = false
  const writeBeside = async () => {
    await allHaveRead.promise
    for (let nth = 0; !isOver && nth < (other?.times ?? 0); nth++) {
      const sinceMs = clock.nowMs()
      await world.rival.transactionAsync((txn) => other.write(operations(txn), nth), options)
      seen.otherMsMax = Math.max(seen.otherMsMax, clock.nowMs() - sinceMs)
      await clock.pause(otherEveryMs)
    }
  }

  const startMs = clock.nowMs()
  const writing = writeBeside()
  const results = await Promise.all(upTo(callers).map(call)).finally(() => (isOver = true))
  const tookMs = clock.nowMs() - startMs
  await writing
  return { ...seen, tookMs, results: results.filter((one) => one !== undefined).sort((a, b) => a - b) }
}
