/**
 * Restores a backup into an empty cluster of any size and engine:
 *
 *   checksums of all files ─▶ several ranges at a time: write, read again, compare ─▶ done
 *
 * Nothing is written before all checksums are right. The journal, by default in the folder of the backup, has the finished
 * ranges.
 */
import { join, resolve } from "node:path"
import { makeDirectory } from "@reefkv/disk"
import { EMPTY, keyText } from "@reefkv/wire"
import { Effect, Schema } from "effect"
import { onFile } from "../base/dataFile.ts"
import { openJournal, readJournal } from "../base/Journal.ts"
import { backedUp, filesIn, rangeOf } from "../base/layerPages.ts"
import { checkFiles, type FileEntry, type Layer, readLayers } from "../base/Manifest.ts"
import { BackupError } from "../common/BackupError.ts"
import { join as joinPages, type Pages } from "../common/pages.ts"
import { plural } from "../common/units.ts"
import type { BackupEndpoint, ShownProgress } from "../endpoint/BackupEndpoint.ts"
import { type ClusterData, type KindData, writeAll } from "../endpoint/clusterData.ts"

/** The checksum of the manifest, and where its keys are restored to. */
const Plan = Schema.Struct({ backup: Schema.String, keyspace: Schema.String })
const Part = Schema.Struct({ name: Schema.String, items: Schema.Int })

const everything = { start: EMPTY, end: EMPTY }

const refuseUnlessEmpty = Effect.fnUntraced(function* ({ data: { kinds, timestamp }, noun }: BackupEndpoint) {
  for (const data of kinds) {
    const first = yield* data.pages(everything, yield* timestamp)
    const key = first?.[0]?.key
    if (key === undefined) continue
    return yield* new BackupError({
      message: `the ${noun} is not empty: it has the key ${keyText(key)}. A backup is restored into an empty ${noun}`
    })
  }
})

/** The data of the cluster for each kind of keys that the backup has. */
const targetsOf = Effect.fnUntraced(function* (layers: ReadonlyArray<Layer>, cluster: ClusterData) {
  const kinds = new Set(
    layers.flatMap(({ manifest }) => manifest.files.flatMap(({ items, kind }) => (items > 0 ? kind : [])))
  )
  const { apiVersion } = cluster.form
  if (apiVersion === "V1" && kinds.size > 1) {
    return yield* new BackupError({
      message: "the backup has raw and transactional keys, which only a cluster with API version dual or V2 keeps apart"
    })
  }
  if (apiVersion === "V1TTL" && kinds.has("txn")) {
    return yield* new BackupError({
      message:
        'the backup has transactional keys, and the cluster has only raw ones: start its stores with storage.api-version = "dual", "v1" or "v2"'
    })
  }
  if (apiVersion === "V1" && kinds.has("raw") && layers.some(({ manifest }) => manifest.apiVersion !== "V1")) {
    return yield* new BackupError({
      message:
        'the backup has raw keys that can expire: start the stores of the cluster with storage.api-version = "dual", "v1ttl" or "v2"'
    })
  }
  return cluster.kindsFor([...kinds])
})

/** Reads the range again. Keys that expire are left out, because they may have. */
const compare = Effect.fnUntraced(function* <E>(expected: Pages<E>, found: Pages<E>) {
  const different = joinPages([expected, found], ([wanted, stored]) => {
    if ((wanted?.expiresAt ?? 0) > 0 || (stored?.expiresAt ?? 0) > 0) return undefined
    const isSame =
      wanted?.value !== undefined && stored?.value !== undefined && Buffer.compare(wanted.value, stored.value) === 0
    return isSame ? undefined : (wanted ?? stored)
  })
  for (let page = yield* different; page !== undefined; page = yield* different) {
    const [item] = page
    if (item === undefined) continue
    return yield* new BackupError({
      message: `${keyText(item.key)} is not as it was restored: does another program write to this cluster?`
    })
  }
})

export interface RestoreOptions {
  readonly folder: string
  readonly jobs: number
  /** The folder for the journal. */
  readonly progressDir: string
  readonly progressOf: (label: string) => ShownProgress
}

/** `openEndpoint` runs after the files have been checked. */
export const restore = Effect.fnUntraced(function* <E, R>(
  openEndpoint: Effect.Effect<BackupEndpoint, E, R>,
  { folder, jobs, progressDir, progressOf }: RestoreOptions
) {
  const layers = yield* readLayers(resolve(folder))
  const newest = layers[0]!
  const checking = progressOf("check  ")
  yield* checkFiles(layers, (done, total) => checking.show(done, total, `${done} of ${plural(total, "file")}`)).pipe(
    Effect.ensuring(Effect.sync(() => checking.end()))
  )

  const endpoint = yield* openEndpoint
  const { clusterId, data: cluster } = endpoint
  const journalPath = join(progressDir, `restore-${clusterId}.jsonl`)
  const found = yield* Effect.mapError(readJournal(journalPath, { plan: Plan, part: Part }), withProgressAdvice)
  const plan = { backup: newest.sha256, keyspace: cluster.form.keyspace?.name ?? "" }
  const earlier = found?.plan.backup === plan.backup && found.plan.keyspace === plan.keyspace ? found : undefined
  if (earlier === undefined) yield* refuseUnlessEmpty(endpoint)
  const targets = yield* targetsOf(layers, cluster)
  const journal = yield* onFile(progressDir, async () => makeDirectory(progressDir)).pipe(
    Effect.andThen(openJournal<typeof Plan.Type, typeof Part.Type>(journalPath, earlier, plan)),
    Effect.mapError(withProgressAdvice)
  )

  const isDone = new Set(journal.done.map(({ name }) => name))
  let items = journal.done.reduce((sum, part) => sum + part.items, 0)
  const parts = newest.manifest.files.map((file) => ({
    file,
    /** At most; a value can be in several backups. */
    keys: layers.reduce((sum, layer) => filesIn(layer, file).reduce((so, one) => so + one.items, sum), 0)
  }))
  const total = parts.reduce((sum, { keys }) => sum + keys + 1, 0)
  const progress = progressOf("restore")
  let written = 0
  const show = () => progress.show(written, total, plural(items, "key"))

  const restorePart = Effect.fnUntraced(function* (file: FileEntry, keys: number, data: KindData) {
    const range = rangeOf(file)
    let own = 0
    yield* writeAll(data, yield* backedUp(layers, file), (count) => {
      own += count
      items += count
      written += Math.min(count, keys)
      show()
    })
    yield* compare<Effect.Error<ReturnType<KindData["pages"]>> | BackupError>(
      yield* backedUp(layers, file),
      data.pages(range, yield* cluster.timestamp)
    )
    yield* journal.add({ name: file.name, items: own })
    written += keys + 1 - Math.min(own, keys)
    show()
  }, Effect.scoped)

  yield* Effect.forEach(
    parts,
    ({ file, keys }) => {
      const data = targets.find(({ kind }) => kind === file.kind)
      if (!isDone.has(file.name) && data !== undefined) return restorePart(file, keys, data)
      written += keys + 1
      return Effect.void
    },
    { concurrency: jobs, discard: true }
  ).pipe(Effect.ensuring(Effect.sync(() => progress.end())))
  yield* journal.remove
  return { folder, keys: items }
})

const withProgressAdvice = ({ message }: BackupError): BackupError =>
  new BackupError({
    message: `${message}. A restore notes its progress in this file: name a folder that can be written with --progress-dir, or in a program with progressDir`
  })
