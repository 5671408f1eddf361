import { createRequire } from "node:module"
import { join } from "node:path"
import type { Task } from "../Task.ts"

/** Loads a library of `bench/peers`. The workspace does not install those, so each caller declares the types that it uses. */
export const requirePeer = (task: Task, name: string): unknown =>
  createRequire(join(task.peersFolder, "package.json"))(name)
