import { expect, test } from "bun:test"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { nodeKeys, schedulerKeys, storeKeys } from "@reefkv/server"
import { Effect } from "effect"
import { Command } from "effect/cli"
import { configCommand } from "../../src/settings/command.ts"

test.each([
  ["store", storeKeys],
  ["scheduler", schedulerKeys],
  ["node", nodeKeys]
])("--engine of %s is --storage.engine", async (name, table) => {
  /** The engine that the command gets, or its error. */
  const engineOf = (...args) => {
    let engine = ""
    const command = configCommand(name, "", table, { REEFKV_STORAGE_ENGINE: "rocksdb" }, ({ storage }) =>
      Effect.sync(() => {
        engine = storage.engine
      })
    )
    return Command.runWith(command, { version: "0" })(args).pipe(
      Effect.match({ onSuccess: () => engine, onFailure: ({ message }) => message }),
      Effect.provide(NodeServices.layer),
      Effect.runPromise
    )
  }
  expect(await engineOf()).toBe("rocksdb")
  expect(await engineOf("--engine", "memory")).toBe("memory")
  expect(await engineOf("--engine=memory", "--storage.engine=memory")).toBe("memory")
  expect(await engineOf("--engine=memory", "--storage.engine=sqlite")).toBe(
    '--engine is "memory", but --storage.engine is "sqlite": give only one of them'
  )
  expect(await engineOf("--engine=lmbd")).toContain('expected one of sqlite, rocksdb, memory, got "lmbd"')
})
