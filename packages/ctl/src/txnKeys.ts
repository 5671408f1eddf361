/**
 * Finds the API version and the keyspace, which determine how keys are encoded in requests and in region boundaries.
 */

import type { KeyForm } from "@reefkv/backup"
import { type KeyCodec, makeKeyCodec } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { findApiVersion } from "./apiVersion.ts"
import { pdApi, root } from "./root.ts"

export const keyForm = Effect.gen(function* () {
  const { keyspace } = yield* root
  const api = yield* pdApi
  const apiVersion = yield* findApiVersion
  if (apiVersion !== "V2") return { apiVersion, keyspace: undefined } satisfies KeyForm as KeyForm
  const name = Option.getOrElse(keyspace, () => "DEFAULT")
  return { apiVersion, keyspace: { id: yield* api.keyspace(name), name } } satisfies KeyForm as KeyForm
})

export const codecOf = ({ apiVersion, keyspace }: KeyForm, mode: "raw" | "txn"): KeyCodec =>
  makeKeyCodec(apiVersion, mode, keyspace?.id)
