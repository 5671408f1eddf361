/** Watches the worker threads that the engine starts. */
import type { Worker } from "node:worker_threads"

export const watchThreads = () => {
  const threads = process.getBuiltinModule("node:worker_threads")
  const usual = threads.Worker
  const running = new Set<Worker>()
  threads.Worker = class extends usual {
    constructor(...args: ConstructorParameters<typeof Worker>) {
      super(...args)
      running.add(this)
      this.once("exit", () => running.delete(this))
    }
  }
  return {
    unclosed: (): ReadonlyArray<Worker> => [...running],
    [Symbol.dispose]: () => {
      threads.Worker = usual
    }
  }
}
