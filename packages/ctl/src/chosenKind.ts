/** Decides whether `export` and `import` use raw keys or transactional keys. */

import type { ClusterData, Kind, KindData } from "@reefkv/backup"
import { EMPTY } from "@reefkv/wire"
import { Console, Effect } from "effect"
import { CtlError } from "./CtlError.ts"
import { switchFlag } from "./flags.ts"
import { usualKind } from "./usualKind.ts"

export const kindFlags = {
  raw: switchFlag(
    "raw",
    "Use raw keys. The default is the kind of keys that the cluster holds, or transactional keys with API version v2"
  ),
  txn: switchFlag("txn", "Use transactional keys, which include those of collections")
}

export interface KindFlags {
  readonly raw: boolean
  readonly txn: boolean
}

/** Returns the kind that `--raw` or `--txn` selects, or undefined if neither flag is given. */
export const flaggedKind = ({ raw, txn }: KindFlags): Effect.Effect<Kind | undefined, CtlError> =>
  raw && txn
    ? Effect.fail(new CtlError({ message: "give --raw or --txn, not both", exitCode: 2 }))
    : Effect.succeed(raw ? "raw" : txn ? "txn" : undefined)

const guesses = {
  raw: "raw keys; --txn means those of transactions",
  txn: "keys of transactions; --raw means raw keys"
}

const kindInDual = Effect.gen(function* () {
  const { isGuess, kind } = yield* usualKind
  if (isGuess) yield* Console.error(`note: these are ${guesses[kind]}`)
  return kind
})

export const chosenKind = Effect.fnUntraced(function* (
  { form, kinds, kindsFor, timestamp }: ClusterData,
  flags: KindFlags
) {
  const kind = (yield* flaggedKind(flags)) ?? (form.apiVersion === "DUAL" ? yield* kindInDual : "txn")
  const isRaw = kind === "raw"
  const wanted = kinds.find((data) => data.kind === kind)
  if (wanted !== undefined) return wanted
  if (flags.txn) return yield* new CtlError({ message: "--txn: the cluster has raw keys only" })
  const [only] = kinds as readonly [KindData]
  // With API version V1, an empty cluster accepts either kind of keys.
  const isEmpty =
    form.apiVersion === "V1" && !(yield* only.pages({ start: EMPTY, end: EMPTY }, yield* timestamp))?.length
  if (isRaw && !isEmpty) return yield* new CtlError({ message: "--raw: the cluster has transactional keys" })
  return isRaw ? (kindsFor(["raw"])[0] ?? only) : only
})
