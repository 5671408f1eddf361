/** The suite `hot-row`: four processes of twelve callers add 1 to the same row, each as often as it can. */
import { setImmediate as yieldToEventLoop } from "node:timers/promises"
import { importShop } from "../shops/importShop.ts"
import { firstAmount, range } from "../shops/orders.ts"
import { present, type Shop } from "../shops/Shop.ts"
import type { Task } from "../Task.ts"
import { Meter } from "./Meter.ts"
import { serve, startWorker } from "./workers.ts"

const processes = 4
const callersPerProcess = 12
const hotProduct = 0
const warmUpSecondsMax = 1

interface Round {
  readonly product: number
  readonly seconds: number
}

interface Tally {
  readonly succeeded: number
  /** Those that succeeded before the round's end. A starved caller gets to commit afterwards, when the others have stopped. */
  readonly inTime: number
  readonly failures: ReadonlyArray<string>
  readonly longestMs: number
}

const reasonOf = (error: unknown): string =>
  error instanceof Error && "reason" in error ? String(error.reason) : String(error)

/** Each task has one row. Undefined if the system lacks it. */
const callOf = ({ rows }: Task, shop: Shop): Shop["restock"] | undefined =>
  rows.includes("hot-row-grouped") ? shop.restockGrouped : shop.restock

const restock = async (call: Shop["restock"], { product, seconds }: Round): Promise<Tally> => {
  const tally = { succeeded: 0, inTime: 0, failures: [] as Array<string>, longestMs: 0 }
  const endMs = performance.now() + seconds * 1000
  const caller = async () => {
    for (let startMs = performance.now(); startMs < endMs; startMs = performance.now()) {
      try {
        await call(product)
        tally.succeeded++
        if (performance.now() < endMs) tally.inTime++
      } catch (error) {
        tally.failures.push(reasonOf(error))
        // A call that fails at once must not hold the event loop.
        await yieldToEventLoop()
      }
      tally.longestMs = Math.max(tally.longestMs, performance.now() - startMs)
    }
  }
  await Promise.all(Array.from({ length: callersPerProcess }, caller))
  return tally
}

export const serveRestocks = async (task: Task): Promise<void> => {
  const shop = await (await importShop(task))()
  await serve((round: Round) => restock(present(callOf(task, shop)), round))
}

/** This process is one of the four. It opens first, so it is the owner of a shared directory. */
export const measureHotRow = async (task: Task): Promise<void> => {
  const { seconds } = task
  const meter = new Meter(task)
  const shop = await (await importShop(task))()
  const [row, call] = [present(task.rows[0]), callOf(task, shop)]
  if (call === undefined) return void (await shop.close())
  await shop.create()
  const workers = await Promise.all(
    range(1, processes).map(() => startWorker<Round, Tally>({ ...task, phase: "restock" }))
  )
  for (const { pid } of workers) meter.countCpuOf(pid)
  const inAll = (roundOf: (process: number) => Round) =>
    Promise.all([...workers.map((worker, i) => worker.ask(roundOf(i + 1))), restock(call, roundOf(0))])

  // Each process warms up on a row of its own.
  const warmUps = await inAll((i) => ({ product: hotProduct + 1 + i, seconds: Math.min(seconds, warmUpSecondsMax) }))
  if (warmUps.some(({ succeeded }) => succeeded === 0)) {
    throw new Error(`a process cannot write: ${warmUps.flatMap(({ failures }) => failures)[0]}`)
  }
  const stop = meter.start()
  const tallies = await meter.profiled(row, () => inAll(() => ({ product: hotProduct, seconds })))
  const succeeded = tallies.reduce((sum, tally) => sum + tally.succeeded, 0)
  const { cpuMs } = stop(succeeded)
  const inTime = tallies.reduce((sum, tally) => sum + tally.inTime, 0)
  const failures = tallies.flatMap((tally) => tally.failures)

  const added = (await shop.stock(hotProduct)) - firstAmount
  const undetermined = failures.filter((reason) => reason === "undetermined").length
  if (added < succeeded || added > succeeded + undetermined) {
    throw new Error(`the row grew by ${added}, but ${succeeded} calls succeeded and ${undetermined} are undetermined`)
  }
  meter.report(row, {
    kind: "contention",
    perSecond: inTime / seconds,
    cpuMs,
    shareMin: Math.min(...tallies.map((tally) => tally.inTime)) / Math.max(1, inTime),
    longestMs: Math.max(...tallies.map((tally) => tally.longestMs)),
    failures
  })
  await Promise.all(workers.map((worker) => worker.kill()))
  await shop.close()
}
