/**
 * Writes a backup into a cluster of any size and engine, or into an embedded store:
 *
 *   raise the timestamps ─▶ several ranges at a time: write, read again, compare ─▶ done
 *
 * The caller checks the files and the target first, and keeps the journal.
 */
import { crc32 } from "@reefkv/base/checksum"
import { keyText } from "@reefkv/wire"
import { Effect } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { type DataKind, isRaw, Kind } from "../common/Kind.ts"
import { everything, firstItem, join, type Pages } from "../common/pages.ts"
import { plural } from "../common/units.ts"
import type { BackupEndpoint, ShownProgress } from "../endpoint/BackupEndpoint.ts"
import { type KindData, writeAll } from "../endpoint/clusterData.ts"
import { type BaseError, withArchiveRetries } from "./BaseError.ts"
import { decoded, encodePage } from "./dataFile.ts"
import { backedUp, filesIn, rangeOf } from "./layerPages.ts"
import type { FileEntry } from "./Manifest.ts"
import { otherDataOf } from "./Plan.ts"
import type { Base } from "./readBase.ts"
import { readRange } from "./readRange.ts"

/** A file of the newest backup, whose range is restored. */
export interface RestoredPart {
  readonly name: string
  readonly items: number
}

export interface RestoreJournal<E = BaseError> {
  /** The parts that an earlier, interrupted run has finished. */
  readonly done: ReadonlyArray<RestoredPart>
  readonly add: (part: RestoredPart) => Effect.Effect<void, E>
}

export interface RestoreBaseOptions<E> {
  readonly journal: RestoreJournal<E>
  /** The number of ranges that are restored concurrently. */
  readonly jobs: number
  readonly progress?: ShownProgress | undefined
}

export interface RestoredBase {
  readonly keys: number
  /** What the backup left out of its source, and what the restore left out of the backup. */
  readonly leftOut: ReadonlyArray<string>
}

/**
 * Returns the first key that the endpoint has, or undefined if it is empty. The keys of etcd do not count, because
 * other programs may use the scheduler's etcd API.
 */
export const firstKeyOf = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  const { data } = endpoint
  for (const { kind, pages } of [...data.kinds, ...otherDataOf(endpoint)]) {
    const item = kind === "etcd" ? undefined : yield* firstItem(pages(everything, yield* data.timestamp))
    if (item !== undefined) return item.key
  }
  return undefined
})

/** For the start of a database. One with damaged rows is not empty, and must still open. */
export const hasNoKeys = (endpoint: BackupEndpoint) =>
  Effect.catch(
    Effect.map(firstKeyOf(endpoint), (key) => key === undefined),
    (error) => ("code" in error && error.code === "damaged" ? Effect.succeed(false) : Effect.fail(error))
  )

export const refuseUnlessEmpty = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  const { noun } = endpoint
  const key = yield* firstKeyOf(endpoint)
  if (key === undefined) return
  return yield* new BackupError({
    message: `the ${noun} is not empty: it has the key ${keyText(key)}. A backup is restored into an empty ${noun}`
  })
})

/** Returns the kinds of keys that the backup may contain. */
const kindsOf = (base: Base): ReadonlySet<DataKind> => {
  const withKeys = new Set(
    base.flatMap(({ manifest }) => manifest.files.flatMap(({ items, kind }) => (items > 0 ? kind : [])))
  )
  return new Set(base[0].manifest.files.flatMap(({ kind }) => (withKeys.has(kind) ? kind : [])))
}

/** True if the base has raw keys, or its log has changes of raw keys up to `rawTs`. */
export const hasRawKeys = (base: Base, rawTs = 0n): boolean => rawTs > 0n || [...kindsOf(base)].some(isRaw)

/**
 * Fails if the target's API version cannot store the kinds of keys in the backup. `ofLog` lists further kinds that the
 * change log of a continuous backup contains.
 */
export const checkTarget = Effect.fnUntraced(function* (
  base: Base,
  { data }: BackupEndpoint,
  ofLog: ReadonlyArray<DataKind> = []
) {
  const kinds = new Set([...kindsOf(base), ...ofLog])
  const hasRaw = [...kinds].some(isRaw)
  const { apiVersion } = data.form
  const refuse = (problem: string, ownAdvice: string) =>
    new BackupError({
      message:
        problem +
        (data.isTikv ? ": start a new TiKV with storage.api-version = 2 and storage.enable-ttl = true" : ownAdvice)
    })
  if (apiVersion === "V1" && hasRaw && kinds.has("txn")) {
    return yield* refuse(
      "the backup has raw and transactional keys",
      ", which only a cluster with API version dual or V2 keeps apart"
    )
  }
  if (apiVersion === "V1TTL" && kinds.has("txn")) {
    return yield* refuse(
      "the backup has transactional keys, and the cluster has only raw ones",
      ': start its stores with storage.api-version = "dual", "v1" or "v2"'
    )
  }
  if (apiVersion === "V1" && hasRaw && base.some(({ manifest }) => manifest.apiVersion !== "V1")) {
    return yield* refuse(
      "the backup has raw keys that can expire",
      ': start the stores of the cluster with storage.api-version = "dual", "v1ttl" or "v2"'
    )
  }
  if (data.isTikv && data.families.some(({ kind }) => kinds.has(kind))) {
    return yield* new BackupError({
      message: "the backup has raw keys in the column family lock or write, which can crash a TiKV store"
    })
  }
})

export const noPlaceText = (kind: DataKind): string =>
  kind === "etcd"
    ? "the backup's keys of etcd's API. Only a cluster takes them, in a restore without --keyspace."
    : `the backup's raw keys in the column family ${kind.replace("raw-", "")}. Only a cluster with API version dual, v1 or v1ttl takes them.`

/**
 * Forwards each page, and computes a CRC of its keys and values. Keys with a TTL are left out, because they may have
 * expired when the restored range is verified.
 */
const summing = <E>(source: Pages<E>) => {
  let sum = 0
  const pages: Pages<E> = Effect.map(source, (page) => {
    if (page !== undefined) sum = crc32(encodePage(page.filter(({ expiresAt }) => expiresAt === 0)).bytes, sum)
    return page
  })
  return { pages, sum: () => sum }
}

/**
 * Returns the keys that differ between the backup and the target, ignoring keys with a TTL. With `ofBackupOnly`, keys
 * that only the target has are ignored too.
 */
const differences = (expected: Pages<BaseError>, found: Pages<BaseError>, { ofBackupOnly = false } = {}) =>
  join([expected, found], ([wanted, stored]) => {
    if ((wanted?.expiresAt ?? 0) > 0 || (wanted === undefined && (ofBackupOnly || stored?.expiresAt !== 0))) {
      return undefined
    }
    const isSame =
      wanted?.value !== undefined && stored?.value !== undefined && Buffer.compare(wanted.value, stored.value) === 0
    return isSame ? undefined : (wanted ?? stored)
  })

/** Restores the range of one file and verifies it. Returns the number of keys that were written. */
const restoreRange = Effect.fnUntraced(function* (
  base: Base,
  endpoint: BackupEndpoint,
  file: FileEntry,
  data: KindData<DataKind>,
  onItems: (items: number) => void
) {
  let items = 0
  const onWritten = (count: number): void => {
    items += count
    onItems(count)
  }
  const pages = yield* backedUp(base, file)
  const { loader } = endpoint
  const { kind } = data
  if (loader !== undefined && (kind === "txn" || kind === "raw")) {
    // Roll back if reading fails. A file's checksum is verified only at its end, so the keys that were already loaded
    // may be corrupt.
    const checked = Effect.tapError(pages, () => loader.rollback)
    yield* writeAll({ write: (some) => loader.write(kind, some, false) }, checked, onWritten)
    return items
  }
  const written = summing(pages)
  yield* writeAll(data, written.pages, onWritten)
  if (data.kind === "etcd") return items
  const [range, timestamp] = [rangeOf(file), yield* endpoint.data.timestamp]
  const stored = summing(decoded((yield* readRange(data, range, timestamp, undefined)).chunks))
  while ((yield* Effect.catchTag(stored.pages, "RangeDeleted", Effect.die)) !== undefined);
  if (stored.sum() === written.sum()) return items
  // The checksums differ. Read the backup again to find a key that the error can name.
  const item = yield* firstItem(differences(yield* backedUp(base, file), data.pages(range, timestamp)))
  if (item === undefined) return items
  return yield* new BackupError({
    message: `${keyText(item.key)} is not as it was restored: does another program write to this ${endpoint.noun}?`
  })
}, Effect.scoped)

/**
 * Reports the backup's etcd keys that the scheduler already had with another value. A restore does not overwrite such
 * keys.
 */
const keptInEtcd = Effect.fnUntraced(function* (base: Base, { pages }: KindData<"etcd">) {
  const wanted = yield* backedUp(base, { kind: "etcd", start: "", end: "" })
  const kept = differences(wanted, pages(everything, 0n), { ofBackupOnly: true })
  let count = 0
  let first: string | undefined
  for (let page = yield* kept; page !== undefined; page = yield* kept) {
    count += page.length
    first ??= page[0] && keyText(page[0].key)
  }
  return count === 0
    ? []
    : [`${plural(count, "key")} of etcd's API that the cluster has with another value, such as ${first}.`]
}, Effect.scoped)

export const restoreBase = Effect.fnUntraced(function* <E = never>(
  base: Base,
  endpoint: BackupEndpoint,
  { jobs, journal, progress }: RestoreBaseOptions<E>
): Effect.fn.Return<RestoredBase, BaseError | E> {
  const [{ manifest }] = base
  const { data: cluster, etcd } = endpoint
  yield* checkTarget(base, endpoint)
  yield* endpoint.raiseTimestamps(BigInt(manifest.timestamp))
  const kinds = kindsOf(base)
  const targets = [...cluster.kindsFor(Kind.literals), ...cluster.families, ...(etcd ? [etcd] : [])]
  const targetOf = (wanted: DataKind) => targets.find(({ kind }) => kind === wanted && kinds.has(kind))

  const isDone = new Set(journal.done.map(({ name }) => name))
  let keys = journal.done.reduce((sum, part) => sum + part.items, 0)
  /**
   * Returns an upper bound for the number of keys in the file's range. A key that is in several backups of the chain is
   * counted several times.
   */
  const mostKeysOf = (file: FileEntry) =>
    base.reduce((sum, layer) => filesIn(layer, file).reduce((so, one) => so + one.items, sum), 0)
  const total = manifest.files.reduce((sum, file) => sum + mostKeysOf(file) + 1, 0)
  let [passed, shownKeys] = [0, keys]
  const show = () => progress?.show(passed, total, plural(shownKeys, "key"))

  const restorePart = Effect.fnUntraced(function* (file: FileEntry) {
    const most = mostKeysOf(file)
    const data = targetOf(file.kind)
    let own = 0
    const onItems = (count: number): void => {
      const more = Math.min(count, most - own)
      own += more
      passed += more
      shownKeys += more
      show()
    }
    if (!isDone.has(file.name)) {
      const items = data ? yield* withArchiveRetries(restoreRange(base, endpoint, file, data, onItems)) : 0
      yield* journal.add({ name: file.name, items })
      keys += items
      shownKeys += items - own
    }
    passed += most + 1 - own
    show()
  })
  // Restore one file at a time with a loader, because it has a single transaction, which must hold whole files.
  const concurrency = endpoint.loader === undefined ? jobs : 1
  yield* Effect.forEach(manifest.files, restorePart, { concurrency, discard: true }).pipe(
    Effect.ensuring(Effect.sync(() => progress?.end()))
  )
  return {
    keys,
    leftOut: [
      ...[...kinds].filter((kind) => targetOf(kind) === undefined).map(noPlaceText),
      ...(etcd && kinds.has("etcd") ? yield* withArchiveRetries(keptInEtcd(base, etcd)) : []),
      ...(manifest.leftOut ?? [])
    ]
  }
})
