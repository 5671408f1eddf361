/**
 * Backs up a cluster while it serves:
 *
 *   plan: a timestamp, and a range for each region ─▶ several ranges at a time, each into a file ─▶ manifest
 *
 * The journal has the plan and the finished files, until the manifest replaces it.
 */
import { readdir } from "node:fs/promises"
import { join, relative, resolve } from "node:path"
import { makeDirectory } from "@reefkv/disk"
import { compareBytes, hex, type KeyRange, makeKeyCodec, physicalMsOf } from "@reefkv/wire"
import { Effect, Option, Schema } from "effect"
import { type Chunks, decoded, encoded, isIntact, onFile, writeDataFile } from "../base/dataFile.ts"
import { openJournal, readJournal } from "../base/Journal.ts"
import { backedUp, filesIn, rangeOf } from "../base/layerPages.ts"
import { checkFiles, FileEntry, Manifest, readLayers, writeManifest } from "../base/Manifest.ts"
import { type Earlier, readRange } from "../base/readRange.ts"
import { BackupError } from "../common/BackupError.ts"
import { Kind } from "../common/Kind.ts"
import { changes } from "../common/pages.ts"
import { bytesText, plural } from "../common/units.ts"
import type { BackupEndpoint, ShownProgress } from "../endpoint/BackupEndpoint.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { lockFolder, lockName } from "./lockFolder.ts"

const journalName = "progress.jsonl"

const Part = Schema.Struct({ kind: Kind, start: Schema.String, end: Schema.String, keys: Schema.Number })
type Part = typeof Part.Type
const { files: _, ...head } = Manifest.fields
const Plan = Schema.Struct({ ...head, parts: Schema.Array(Part) })
type Plan = typeof Plan.Type

/** A part for each region, which together cover all keys. `keys` is an estimate. */
const partsOf = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  const { form, kinds } = endpoint.data
  const regions = yield* endpoint.regions
  return kinds.flatMap(({ kind }): Array<Part> => {
    const codec = makeKeyCodec(form.apiVersion, kind, form.keyspace?.id)
    const found = regions
      .flatMap(({ bounds, keys }) => {
        // A region can be outside the keyspace, or begin at a key of the other kind.
        const range = Option.liftThrowable((): KeyRange => codec.decodeRegionRange(bounds))()
        return Option.isNone(range) ? [] : [{ start: range.value.start, keys }]
      })
      .sort((a, b) => compareBytes(a.start, b.start))
      .filter(({ start }, i, all) => i === 0 || compareBytes(start, all[i - 1]!.start) !== 0)
    return (found.length === 0 ? [{ start: new Uint8Array(), keys: 0 }] : found).map(({ keys, start }, i) => ({
      kind,
      // The ranges have no gaps, whatever the scheduler knows of the regions.
      start: i === 0 ? "" : hex(start),
      end: hex(found[i + 1]?.start ?? new Uint8Array()),
      keys
    }))
  })
})

const counted = <E>(chunks: Chunks<E>, onItems: (items: number) => void): Chunks<E> =>
  Effect.tap(chunks, (chunk) => Effect.sync(() => onItems(chunk?.count ?? 0)))

/** A finished file may have been deleted or damaged since the interruption. Its range is then read again. */
const intactFiles = (folder: string, files: ReadonlyArray<FileEntry>) =>
  Effect.filter(files, (file) => Effect.orElseSucceed(isIntact(join(folder, file.name), file), () => false))

export interface BackupOptions {
  readonly folder: string
  readonly since: string | undefined
  /** Ranges at the same time. */
  readonly jobs: number
  /** How long the stores keep old versions afterwards, so that the next backup reads only what has changed since. */
  readonly keepHours: number
  readonly progressOf: (label: string) => ShownProgress
}

/** `openEndpoint` runs after the folder has been checked. */
export const backUp = Effect.fnUntraced(function* <E, R>(
  openEndpoint: Effect.Effect<BackupEndpoint, E, R>,
  { folder, jobs, keepHours, progressOf, since }: BackupOptions
) {
  const journalPath = join(folder, journalName)
  yield* onFile(folder, async () => makeDirectory(folder))
  const present = yield* onFile(folder, () => readdir(folder))
  if (present.includes("manifest.json")) {
    return yield* new BackupError({ message: `${folder} holds a complete backup: name another folder` })
  }
  const earlier = yield* readJournal(journalPath, { plan: Plan, part: FileEntry })
  if (earlier === undefined && present.some((name) => name !== journalName && name !== lockName)) {
    return yield* new BackupError({ message: `${folder} is not empty: name a new folder` })
  }
  yield* lockFolder(folder)
  const base = since === undefined ? [] : yield* readLayers(resolve(since))
  const baseEntry = base[0] && { folder: relative(resolve(folder), base[0].folder), sha256: base[0].sha256 }
  if (earlier !== undefined && earlier.plan.since?.sha256 !== baseEntry?.sha256) {
    return yield* new BackupError({
      message: `the backup in ${folder} was begun with ${earlier.plan.since === undefined ? "no --since" : `--since ${resolve(folder, earlier.plan.since.folder)}`}: go on with the same, or name a new folder`
    })
  }

  const endpoint = yield* openEndpoint
  const { clusterId, data: cluster } = endpoint
  const timestamp = earlier === undefined ? yield* cluster.timestamp : BigInt(earlier.plan.timestamp)
  const sinceTimestamp = base[0] && BigInt(base[0].manifest.timestamp)
  const { hasAllSince, release } = yield* endpoint.hold(timestamp, sinceTimestamp)
  const { apiVersion, keyspace } = cluster.form
  const previous = earlier?.plan ?? base[0]?.manifest
  if (previous !== undefined && (previous.cluster !== String(clusterId) || previous.keyspace !== keyspace?.name)) {
    return yield* new BackupError({
      message: `the backup in ${earlier ? folder : since} is of another ${endpoint.noun} or keyspace`
    })
  }
  if (base.length > 0) {
    const checking = progressOf("check ")
    yield* checkFiles(base, (done, total) => checking.show(done, total, `${done} of ${plural(total, "file")}`))
    checking.end()
  }
  const journal = yield* openJournal<Plan, FileEntry>(journalPath, earlier, {
    format: 2,
    cluster: String(clusterId),
    apiVersion,
    ...(keyspace === undefined ? {} : { keyspace: keyspace.name }),
    timestamp: String(timestamp),
    ...(baseEntry === undefined ? {} : { since: baseEntry }),
    parts: earlier === undefined ? yield* partsOf(endpoint) : []
  })
  const { parts, ...plan } = journal.plan

  const progress = progressOf("backup")
  const files = new Map((yield* intactFiles(folder, journal.done)).map((file) => [file.name, file]))
  const total = parts.reduce((sum, { keys }) => sum + keys + 1, 0)
  let read = 0
  let bytes = 0
  const show = () =>
    progress.show(read, total, `${files.size} of ${plural(parts.length, "region")}, ${bytesText(bytes)}`)

  const earlierOf = (part: Part): Earlier | undefined => {
    const same = base[0] && filesIn(base[0], part).find(({ end, start }) => start === part.start && end === part.end)
    return same?.mark && { mark: same.mark, timestamp: hasAllSince ? (sinceTimestamp ?? 0n) : 0n }
  }

  /** Undefined if a range was deleted meanwhile, so that the file is not complete. */
  const writePart = Effect.fnUntraced(function* (
    part: Part,
    data: KindData,
    path: string,
    since: Earlier | undefined,
    onItems: (items: number) => void
  ) {
    const range = rangeOf(part)
    const reading = yield* readRange(data, range, timestamp, since)
    const now = counted(reading.chunks, onItems)
    const isComplete = base.length === 0 || reading.hasChangesOnly
    const written = yield* writeDataFile(
      path,
      isComplete
        ? now
        : encoded(changes<Effect.Error<typeof now> | BackupError>(yield* backedUp(base, part), decoded(now)))
    )
    const mark = reading.mark()
    return reading.isBroken() ? undefined : { ...written, ...(mark && { mark }) }
  }, Effect.scoped)

  const backUpPart = Effect.fnUntraced(function* (part: Part, data: KindData, name: string) {
    let own = 0
    // The estimate may be wrong, so a part counts as much as was estimated.
    const onItems = (items: number): void => {
      const more = Math.min(items, part.keys - own)
      own += more
      read += more
      show()
    }
    const path = join(folder, name)
    const written =
      (yield* writePart(part, data, path, earlierOf(part), onItems)) ??
      (yield* writePart(part, data, path, undefined, onItems))
    if (written === undefined)
      return yield* new BackupError({ message: `${name} could not be read: run the command again` })
    const { end, kind, start } = part
    const file: FileEntry = { name, kind, start, end, ...written }
    yield* journal.add(file)
    files.set(name, file)
    read += part.keys + 1 - own
    bytes += written.bytes
    show()
  })

  yield* Effect.forEach(
    parts.entries(),
    ([index, part]) => {
      const name = `${String(index + 1).padStart(6, "0")}.${part.kind}`
      const data = cluster.kinds.find(({ kind }) => kind === part.kind)
      if (files.has(name)) {
        read += part.keys + 1
        return Effect.void
      }
      return data === undefined
        ? new BackupError({ message: `the cluster has no more ${part.kind} keys: name a new folder` })
        : backUpPart(part, data, name)
    },
    { concurrency: jobs, discard: true }
  ).pipe(Effect.ensuring(Effect.sync(() => progress.end())))

  const all = [...files.values()].sort((a, b) => Number.parseInt(a.name, 10) - Number.parseInt(b.name, 10))
  yield* writeManifest(folder, { ...plan, files: all })
  yield* journal.remove
  yield* release(keepHours * 3_600)
  const sum = (of: (file: FileEntry) => number) => all.reduce((so, file) => so + of(file), 0)
  return {
    folder,
    timestamp: String(timestamp),
    time: new Date(physicalMsOf(timestamp)).toISOString(),
    ...(since === undefined ? {} : { since }),
    items: sum(({ items }) => items),
    raw_items: sum(({ items, kind }) => (kind === "raw" ? items : 0)),
    bytes: sum((file) => file.bytes),
    files: all.length
  }
})
