/** The settings of a store, for a program that uses them without starting one. */
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { decodeAndAdjust, storeKeys } from "@reefkv/server"
import { Effect } from "effect"
import { readToml } from "./command.ts"

/** Reads the file and the environment as `store --config` does. */
export const readStoreConfig = (path: string, env: Readonly<Record<string, string | undefined>>) =>
  readToml(path).pipe(
    Effect.flatMap((text) => decodeAndAdjust(storeKeys, { toml: { path, text }, env })),
    Effect.provide(NodeFileSystem.layer)
  )
