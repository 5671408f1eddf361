import { existsSync } from "node:fs"
import type * as Reefkv from "reefkv"
import type * as ReefkvSql from "reefkv/sql"
import { isNode } from "./suites.ts"
import { portOf, type Task } from "./Task.ts"

/** The package of the task's checkout, and a function that opens the task's database with it. */
export const importReefkv = async (task: Task) => {
  const reefkv = (await import(task.reefkvModule)) as typeof Reefkv
  const openDatabase = (options: { readonly isolation?: Reefkv.Isolation } = {}): Promise<Reefkv.Database> =>
    isNode(task.system) || task.system === "tikv"
      ? reefkv.connect(`127.0.0.1:${portOf(task)}`, options)
      : reefkv.open(task.dataDirectory, task.system === "reefkv-rocksdb" ? { ...options, engine: "rocksdb" } : options)
  return { collection: reefkv.collection, queue: reefkv.queue, unchecked: reefkv.unchecked, openDatabase }
}

/** Undefined for the package of a checkout without SQL. */
export const importSql = async ({ reefkvModule }: Task): Promise<typeof ReefkvSql | undefined> => {
  const path = reefkvModule.replace(/index(?=\.[jt]s$)/, "sql")
  return existsSync(path) ? import(path) : undefined
}
