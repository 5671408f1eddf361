/** Bun leaves the descriptors of a worker thread open when the thread ends. They must not count as an owner. */
import { expect, test } from "bun:test"
import { once } from "node:events"
import { cpSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Worker } from "node:worker_threads"
import { engineFactory } from "@reefkv/engine-sqlite"
import { Effect, Layer } from "effect"
import { scratch } from "../scratch.ts"

const startOwner = async ({ root, source }): Promise<Worker> => {
  const program = join(root, "owner.mjs")
  writeFileSync(
    program,
    `import { parentPort, workerData } from "node:worker_threads"
    import { open } from ${JSON.stringify(join(import.meta.dir, "../../src/clients/open.ts"))}
    await (await open(workerData)).put("key", "value")
    parentPort.postMessage("opened")
    setInterval(() => {}, 60_000)`
  )
  const worker = new Worker(program, { workerData: source })
  await once(worker, "message")
  return worker
}

const tryToOpen = (directory: string): Promise<string> =>
  Layer.build(engineFactory.layer({ directory })).pipe(
    Effect.match({ onSuccess: () => "opened", onFailure: ({ reason }) => reason }),
    Effect.scoped,
    Effect.runPromise
  )

test("a store without lock files is locked while its thread runs, and opens after the thread has ended", async () => {
  using files = scratch()
  const store = join(files.source, "store")
  const worker = await startOwner(files)
  for (const name of ["data.lock", "raft.lock"]) rmSync(join(store, name))
  const meanwhile = await tryToOpen(store)
  await worker.terminate()
  expect([meanwhile, await tryToOpen(store)]).toEqual(["locked", "opened"])
})

test("a running thread keeps its store without lock files and markers, also after its process has copied it", async () => {
  using files = scratch()
  const store = join(files.source, "store")
  const worker = await startOwner(files)
  for (const name of ["data.lock", "raft.lock", "engine", "format"]) rmSync(join(store, name))
  cpSync(store, files.target, { recursive: true })
  const meanwhile = await tryToOpen(store)
  await worker.terminate()
  expect(meanwhile).toBe("locked")
})
