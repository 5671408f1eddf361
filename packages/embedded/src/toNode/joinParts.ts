/**
 * Merges the two stores of a first-release directory (see Host.ts) into one, because a node has only one store.
 *
 * 1. The raw keys are copied into `transactions`, with their TTLs, and verified. Until the next step the directory
 *    opens as before.
 * 2. `scheduler` moves into `.first-release`. From here on every release refuses the directory, and `finishJoining`
 *    completes the work, also after a crash.
 * 3. `transactions/scheduler` becomes `scheduler`. Then `store` is replaced in the same way. In this order `scheduler`
 *    and `store` are never both absent, which would look like a new directory.
 */
import { existsSync, renameSync, rmSync } from "node:fs"
import { dirname, join } from "node:path"
import { ensureFolder, makeDirectory, syncDirectory } from "@reefkv/base"
import { KvError, type RawClientService } from "@reefkv/client"
import { Engine, type EngineFactory, verifyRows } from "@reefkv/engine"
import { EMPTY, type KeyRange } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { replacedFolder } from "../directory/engines.ts"
import { changeFiles } from "../directory/fileErrors.ts"
import { messageOf } from "../engines/customLayer.ts"
import { type EngineChoice, loadEngine } from "../engines/loadEngine.ts"
import { openHost } from "../host/Host.ts"
import { WriteGate } from "../host/WriteGate.ts"
import { clientsOfPart } from "../inProcess/StorePart.ts"

const copiesAtOnce = 128
/**
 * A dummy timestamp for `readBlock`. Raw keys have no versions, but a timestamp makes the store check its pages too, as
 * for a backup.
 */
const copyTs = 1n

const copyRawKeys = Effect.fnUntraced(function* (directory: string, factory: EngineFactory) {
  const parts = yield* openHost({
    engine: factory,
    gate: new WriteGate(),
    directory,
    historyMs: () => Number.POSITIVE_INFINITY,
    // No callback is needed, because a call that reads damaged data fails.
    onDamage: () => {},
    onClockWarning: (message) => process.emitWarning(`reefkv: ${message}`)
  })
  const [from, to] = yield* Effect.forEach(parts, (part) => Effect.map(clientsOfPart(part, {}), ({ raw }) => raw))
  if (from === undefined || to === undefined) return false
  yield* refuseOtherFamilies(from, directory)
  // Clear the target first, because an earlier attempt may have copied keys that were deleted since.
  yield* to.deleteRange({ start: "" })
  const copy = Effect.fnUntraced(function* ([key, value]: readonly [Uint8Array, Uint8Array]) {
    const ttlSeconds = yield* from.getKeyTtl(key)
    if (ttlSeconds === undefined) return
    yield* to.put(key, value, Number.isFinite(ttlSeconds) ? { ttlSeconds: Math.max(1, ttlSeconds) } : {})
  })
  yield* Stream.runDrain(Stream.mapEffect(from.scan(), copy, { concurrency: copiesAtOnce, unordered: true }))
  // Verify the source before it is deleted. `readBlock` checks each block for lost writes, which also proves that the
  // scan above has read correct data.
  for (let rest: KeyRange | undefined = { start: EMPTY, end: EMPTY }; rest !== undefined;) {
    rest = (yield* from.readBlock(rest, undefined, copyTs)).rest
  }
  return true
}, Effect.scoped)

/**
 * Verifies the pages and rows of the copy. The store is reopened for this, so the rows come from its file and not from
 * a cache.
 */
const verifyCopy = Effect.fnUntraced(function* (directory: string, factory: EngineFactory) {
  const folder = join(directory, "transactions", "store")
  const verify = Effect.gen(function* () {
    const engine = yield* Engine
    yield* engine.checkPages ?? Effect.void
    const [damage] = yield* verifyRows(engine)
    if (damage !== undefined) return yield* damage
  })
  const problem = `${folder} has failed its check, so the raw keys stay in ${join(directory, "store")}`
  yield* Effect.mapError(
    Effect.provide(verify, factory.layer({ directory: folder })),
    (cause) => new KvError({ reason: "refused", message: `${problem}: ${messageOf(cause)}`, cause })
  )
})

const refuseOtherFamilies = Effect.fnUntraced(function* (raw: RawClientService, directory: string) {
  for (const columnFamily of ["lock", "write"]) {
    if ((yield* Stream.runCollect(raw.scan({ columnFamily, limit: 1 }))).length === 0) continue
    return yield* new KvError({
      reason: "refused",
      message: `${directory} has raw keys in the column family "${columnFamily}", which a node's store lacks: move them to the default one, or delete them`
    })
  }
})

const move = (from: string, to: string): void => {
  ensureFolder(dirname(to))
  makeDirectory(dirname(to))
  renameSync(from, to)
  for (const path of [to, from]) syncDirectory(dirname(path))
}

const changeFolders = (directory: string, change: () => void): Effect.Effect<void, KvError> =>
  changeFiles(`the folders of ${directory} cannot be moved`, change)

/** Performs step 3, and removes the leftovers. It moves nothing unless step 2 was reached. */
export const finishJoining = (directory: string): Effect.Effect<void, KvError> =>
  changeFolders(directory, () => {
    const [replaced, second] = [join(directory, replacedFolder), join(directory, "transactions")]
    if (existsSync(join(replaced, "scheduler"))) {
      for (const part of ["scheduler", "store"]) {
        if (!existsSync(join(second, part))) continue
        if (existsSync(join(directory, part))) move(join(directory, part), join(replaced, part))
        move(join(second, part), join(directory, part))
      }
      rmSync(second, { recursive: true, force: true })
    }
    rmSync(replaced, { recursive: true, force: true })
  })

export const joinParts = Effect.fnUntraced(function* (directory: string, engine: EngineChoice = "sqlite") {
  const factory = yield* loadEngine(engine)
  if (!(yield* copyRawKeys(directory, factory))) return
  yield* verifyCopy(directory, factory)
  const commit = () => move(join(directory, "scheduler"), join(directory, replacedFolder, "scheduler"))
  yield* changeFolders(directory, commit)
  yield* finishJoining(directory)
})
