import { join } from "node:path"
import { loadEngine } from "@reefkv/embedded"
import { convertDirectory, type Step, undoConversion } from "@reefkv/embedded/tools"
import { Engine, type EngineService, RaftLog, type RaftLogService } from "@reefkv/engine"
import { Effect } from "effect"

export const logEngine = join(import.meta.dir, "../../../examples/engine/logEngine.ts")
// A custom source engine is found through this variable.
export const withLogEngine = () => {
  process.env.REEFKV_STORAGE_ENGINE = logEngine
  return { [Symbol.dispose]: () => void delete process.env.REEFKV_STORAGE_ENGINE }
}

type Choice = Parameters<typeof loadEngine>[0]

export const convert = (source: string, target: string, engine: Choice, onStep = (_: Step) => {}) =>
  Effect.runPromise(convertDirectory({ source, target, onStep }, engine))

export const undo = (source: string, target: string, onStep = (_: Step) => {}) =>
  Effect.runPromise(undoConversion({ source, target, onStep }, undefined))

export const withStore = <A>(
  directory: string,
  engine: Choice,
  use: (engine: EngineService, raftLog: RaftLogService) => Effect.Effect<A, unknown>
): Promise<A> =>
  Effect.flatMap(loadEngine(engine), (factory) =>
    Effect.provide(
      Effect.flatMap(Effect.all([Engine, RaftLog]), (parts) => use(...parts)),
      factory.layer({ directory })
    )
  ).pipe(Effect.runPromise)

/** Makes a run fail before its step with this number, as a crash would. */
export const failingAt = (number: number) => {
  let steps = 0
  return ({ items }: Step) => {
    if (items === undefined && steps++ === number) throw new Error("injected")
  }
}
