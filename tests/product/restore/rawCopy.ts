/** Adds a raw copy to an archive, as releases up to 0.13 did when raw keys had changed. */
import { basePrefix, logName, readTimeline, within, writeBase } from "@reefkv/backup"
import { Effect } from "effect"
import { encodeLogObject } from "../../../packages/backup/src/log/LogObject.ts"

/** No writer may be running. */
export const addRawCopy = Effect.fnUntraced(function* ({ endpoint }, archive) {
  const { bases, last } = yield* readTimeline(archive)
  const base = bases.at(-1)
  const timestamp = yield* endpoint.data.timestamp
  const onlyRaw = { ...endpoint, data: { ...endpoint.data, kinds: endpoint.data.kindsFor(["raw"]) } }
  const folder = within(archive, `${basePrefix(base.timestamp)}raw/${timestamp}/`)
  yield* writeBase(onlyRaw, folder, { timestamp, jobs: 1, isCompressed: true })
  const { catalogCopy: _, sha256: previous, ...head } = last
  const number = last.number + 1
  const catalog = bases.with(-1, { ...base, raw: [...(base.raw ?? []), timestamp] })
  const to = yield* endpoint.data.timestamp
  const { bytes } = yield* encodeLogObject(
    { ...head, number, previous, from: last.to, to, catalogAt: number, catalog },
    []
  )
  yield* archive.create(logName(number), bytes)
})
