/**
 * The suite `order-entry`: the five transactions of TPC-C in their mix. It gives no TPC result, because there is one warehouse,
 * the terminals do not pause, and an address is one field.
 */
import { createHash } from "node:crypto"
import { brokenIn } from "../orderEntry/conditions.ts"
import { reefkvWarehouse } from "../orderEntry/reefkvWarehouse.ts"
import { type Inputs, type Kind, UnknownItem, type Warehouse } from "../orderEntry/Warehouse.ts"
import { workloadOf } from "../orderEntry/workload.ts"
import { isReefkv, type RowName } from "../suites.ts"
import type { Task } from "../Task.ts"
import { callAll } from "./callAll.ts"
import { Meter } from "./Meter.ts"

/** The measured transactions of a row, at a scale of 1. */
const transactions = 1500
/** Fewer would leave out the rare kinds. */
const transactionsMin = 18

const openWarehouse = async (task: Task): Promise<Warehouse> =>
  isReefkv(task.system)
    ? reefkvWarehouse(task)
    : (await import("../orderEntry/sqliteWarehouse.ts")).sqliteWarehouse(task)

const hashOf = (value: unknown): number => createHash("sha256").update(JSON.stringify(value)).digest().readUIntBE(0, 6)

export const measureOrderEntry = async (task: Task): Promise<void> => {
  const meter = new Meter(task)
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
  const measure = (row: RowName, terminals: number): Promise<void> =>
    meter.row(row, async () => {
      const measured = Math.max(transactionsMin, Math.ceil(transactions * task.scale))
      const warmUp = Math.floor(measured / 3)
      const requests = Array.from({ length: warmUp + measured }, nextRequest)
      const play = (from: number, to: number) => callAll(from, to, terminals, (index) => enter(requests[index]!))
      await play(0, warmUp)
      const timing = await meter.time(row, measured, () => play(warmUp, requests.length))
      const rows = await warehouse.dump()
      const broken = brokenIn(rows, firstRows, committed)
      if (broken.length > 0) throw new Error(`these consistency conditions are broken: ${broken.join(", ")}`)
      // Only one terminal fixes the order of the transactions, and with it every answer and row.
      return { ...timing, answer: hashOf(terminals === 1 ? [answers, rows] : committed) }
    })

  await measure("terminals-1", 1)
  await measure("terminals-10", 10)
  await warehouse.close()
}
