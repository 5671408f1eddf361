import type { Task } from "../Task.ts"
import type { OpenShop } from "./Shop.ts"

/** Imports only the libraries of the task's system, so that the others do not count as its memory. */
export const importShop = async (task: Task): Promise<OpenShop> => {
  switch (task.system) {
    case "reefkv":
    case "reefkv-trim":
    case "reefkv-rocksdb":
    case "reefkv-node":
    case "reefkv-node-rocksdb":
    case "reefkv-guest":
    case "tikv":
      return (await import("./reefkvShop.ts")).reefkvShop(task)
    case "sqlite":
    case "sqlite-unprepared":
      return (await import("./sqliteShop.ts")).sqliteShop(task)
    case "postgres":
      return (await import("./postgresShop.ts")).postgresShop(task)
    default:
      throw new Error(`${task.system} stores no orders`)
  }
}
