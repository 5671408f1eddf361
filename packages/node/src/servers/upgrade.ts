/** Upgrades the directory of an earlier release when a server starts. */
import type { UpgradeProgress } from "@reefkv/embedded"
import { upgradeDirectory } from "@reefkv/embedded/tools"
import type { EngineError, EngineFactory } from "@reefkv/engine"
import { Effect, Layer } from "effect"

export type Upgrade = Effect.Effect<void, EngineError>

const log = ({ isDue, message }: UpgradeProgress) => (isDue ? Effect.logInfo(message) : Effect.void)

type OnStep = (progress: UpgradeProgress) => Effect.Effect<void>

export const upgradeWithLog = (directory: string, onStep: OnStep, part?: "store" | "scheduler"): Upgrade =>
  Effect.asVoid(upgradeDirectory(directory, { part, onProgress: (step) => Effect.andThen(onStep(step), log(step)) }))

export const upgradeStore = (directory: string, onStep: OnStep): Upgrade => upgradeWithLog(directory, onStep, "store")

export const upgradeScheduler = (directory: string): Upgrade =>
  upgradeWithLog(directory, () => Effect.void, "scheduler")

/**
 * Makes the engine run `upgrade` just before it opens its files. A server has made its checks by then, with `peek`, so a
 * refused start leaves the directory to the earlier release.
 */
export const upgradingFirst = (factory: EngineFactory, upgrade: Upgrade): EngineFactory =>
  factory.durable
    ? { ...factory, layer: (files) => Layer.unwrap(Effect.map(upgrade, () => factory.layer(files))) }
    : factory
