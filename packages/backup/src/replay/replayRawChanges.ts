/**
 * Applies the log's changes of raw keys to a target that has the raw keys of the base. Only the last change of each key
 * is written, so the step can be repeated after an interruption, and needs no journal.
 */
import { hex, nextKey } from "@reefkv/wire"
import { Effect } from "effect"
import { backedUp } from "../base/layerPages.ts"
import { rawTimestampsOf } from "../base/rawCopies.ts"
import type { Base } from "../base/readBase.ts"
import { checkTarget } from "../base/restoreBase.ts"
import type { DataKind } from "../common/Kind.ts"
import { join, type Pages } from "../common/pages.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { writeAll } from "../endpoint/clusterData.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import type { ReadError } from "../log/LogReader.ts"
import { expiredAsDeleted, lastChanges, type WalkObjects } from "../log/loggedChanges.ts"
import { DamagedSource, rawAtOf, type Source, walkLog } from "./Source.ts"

export const hasRawChanges = (source: Source): boolean =>
  (source.timeline.last.rawTs ?? 0n) > rawAtOf(source) && source.target > rawAtOf(source)

const objectsOf =
  (source: Source, base: BaseEntry): WalkObjects =>
  (visit) =>
    walkLog({ ...source, base }, base.firstLog, { name: "log", onProgress: undefined }, ({ object }) =>
      Effect.sync(() => visit(object))
    )

/** Finds the part of the log with the changes, and the kinds of keys in them. */
const findChanges = Effect.fnUntraced(function* (source: Source) {
  const rawAt = rawAtOf(source)
  const scan = Effect.fnUntraced(function* (base: BaseEntry) {
    const kinds = new Set<DataKind>()
    yield* objectsOf(
      source,
      base
    )(({ rawChanges, to }) => {
      if (to > rawAt && to <= source.target) for (const { kind } of rawChanges) kinds.add(kind)
    })
    return { kinds, walk: objectsOf(source, base) }
  })
  const owner = source.timeline.bases.find((entry) => rawTimestampsOf(entry).includes(rawAt)) ?? source.base
  if (owner.timestamp >= source.base.timestamp) return yield* scan(source.base)
  // The raw keys are from an older base, because the newer ones are damaged. If the log between the two bases is damaged
  // too, its changes are lost.
  return yield* Effect.catch(scan(owner), (error) => {
    if (!(error instanceof DamagedSource)) return Effect.fail(error)
    source.onAvoided?.(error.problem)
    return scan(source.base)
  })
})

/** Returns by how much the changes alter the number of keys, and a note for each kind that the target cannot store. */
export const replayRawChanges = Effect.fnUntraced(function* (source: Source, base: Base, endpoint: BackupEndpoint) {
  const outcome = { addedKeys: 0, lackingKinds: [] as DataKind[] }
  if (!hasRawChanges(source)) return outcome
  const { families, kindsFor, nowSeconds } = endpoint.data
  const { kinds, walk } = yield* findChanges(source)
  yield* checkTarget(base, endpoint, [...kinds])
  for (const kind of kinds) {
    const data = [...kindsFor(["raw"]), ...families].find((one) => one.kind === kind)
    if (data === undefined) {
      outcome.lackingKinds.push(kind)
      continue
    }
    const logged = lastChanges(walk, { kind, start: "", end: "" }, rawAtOf(source), source.target)
    const changed = expiredAsDeleted(logged, nowSeconds)
    for (let page = yield* changed; page !== undefined; page = yield* changed) {
      const [first, last] = [page[0], page.at(-1)]
      if (first === undefined || last === undefined) continue
      // Count the replaced keys in the base, because the target of a bulk load cannot be read.
      const span = { kind, start: hex(first.key), end: hex(nextKey(last.key)) }
      const before = expiredAsDeleted(yield* backedUp(base, span), nowSeconds)
      const pages = [page]
      const once: Pages<ReadError> = Effect.sync(() => pages.pop())
      const counted = join([once, before], ([now, old]) => {
        if (now !== undefined) outcome.addedKeys += Number(now.value !== undefined) - Number(old?.value !== undefined)
        return now
      })
      yield* writeAll(data, counted, () => {})
    }
  }
  return outcome
}, Effect.scoped)
