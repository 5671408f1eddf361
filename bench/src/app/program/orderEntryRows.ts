/**
 * The suite `order-entry`: the five transactions of TPC-C in their mix. It gives no TPC result, because there is one warehouse,
 * the terminals do not pause, and an address is one field.
 */
import { createHash } from "node:crypto"
import { brokenIn } from "../orderEntry/conditions.ts"
import { reefkvWarehouse } from "../orderEntry/reefkvWarehouse.ts"
import { type Inputs, type Kind, UnknownItem, type Warehouse } from "../orderEntry/Warehouse.ts"
import { workloadOf } from "../orderEntry/workload.ts"
import { present } from "../shops/Shop.ts"
import { isReefkv } from "../suites.ts"
import type { Task } from "../Task.ts"
import { callAll } from "./callAll.ts"
import { type Calls, Meter } from "./Meter.ts"

/** The measured transactions of a row, at a scale of 1. */
const transactions = 1500
/** Fewer would leave out the rare kinds. */
const transactionsMin = 18

const openWarehouse = async (task: Task): Promise<Warehouse> =>
  isReefkv(task.system)
    ? reefkvWarehouse(task)
    : (await import("../orderEntry/sqliteWarehouse.ts")).sqliteWarehouse(task)

const hashOf = (value: unknown): number => createHash("sha256").update(JSON.stringify(value)).digest().readUIntBE(0, 6)

/** Loads a warehouse, and draws `count` requests. Each task has one row. */
export const openOrderEntry = async (
  task: Task,
  count: number
): Promise<Required<Calls> & Pick<Warehouse, "close">> => {
  const { firstRows, nextRequest } = workloadOf(task.size)
  const warehouse = await openWarehouse(task)
  await warehouse.load(firstRows)

  const committed: Record<Kind, number> = { newOrder: 0, payment: 0, orderStatus: 0, delivery: 0, stockLevel: 0 }
  const answers: Array<unknown> = []
  const enter = async <K extends Kind>({ input, kind }: { kind: K; input: Inputs[K] }): Promise<void> => {
    try {
      answers.push(await warehouse.transactions[kind](input))
      committed[kind] += 1
    } catch (error) {
      if (!(error instanceof UnknownItem)) throw error
    }
  }
  const terminals = task.rows.includes("terminals-1") ? 1 : 10
  const requests = Array.from({ length: count }, nextRequest)
  return {
    callers: terminals,
    call: (index) => enter(requests[index]!),
    readBack: async () => {
      const rows = await warehouse.dump()
      const broken = brokenIn(rows, firstRows, committed)
      if (broken.length > 0) throw new Error(`these consistency conditions are broken: ${broken.join(", ")}`)
      // Only one terminal fixes the order of the transactions, and with it every answer and row.
      return hashOf(terminals === 1 ? [answers, rows] : committed)
    },
    close: () => warehouse.close()
  }
}

export const measureOrderEntry = async (task: Task): Promise<void> => {
  const meter = new Meter(task)
  const row = present(task.rows[0])
  const measured = Math.max(transactionsMin, Math.ceil(transactions * task.scale))
  const warmUp = Math.floor(measured / 3)
  const count = warmUp + measured
  const { call, callers, close, readBack } = await openOrderEntry(task, count)
  await meter.row(row, async () => {
    await callAll(0, warmUp, callers, call)
    const timing = await meter.time(row, measured, () => callAll(warmUp, count, callers, call))
    return { ...timing, answer: await readBack(count - 1) }
  })
  await close()
}
