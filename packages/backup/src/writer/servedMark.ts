/**
 * The record `served`: the database has served while its archive was silent or refused it. It may then have
 * acknowledged writes that exist nowhere else, so no later start is refused because of that archive
 * (service/checkStart.ts). The writer removes the record when it continues an archive. Otherwise every later copy of
 * the database would inherit the permission.
 *
 * The record `refused` is its opposite: the last start of this directory beside the archive was refused, so the next
 * one needs the archive's answer. A cluster keeps that fact in its status report.
 */
import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { idOf, readMarks } from "./marks.ts"

export const servedName = "served"
export const refusedName = "refused"
/** A salvage writes this text, because it does not know the archive. The first start replaces it. */
const salvagedText = "salvaged"

export const hasServed = ({ records }: BackupEndpoint, archive: Archive) =>
  Effect.map(records.get(servedName), (text) => text === idOf(archive) || text === salvagedText)

export const recordServing = Effect.fnUntraced(function* ({ records }: BackupEndpoint, archive: Archive) {
  if ((yield* records.get(servedName)) !== idOf(archive)) yield* records.set(servedName, idOf(archive))
})

/** For a cluster that was already serving when it got this archive, so that no check of a start has seen the two together. */
export const recordServingUnlessJoined = Effect.fnUntraced(function* (endpoint: BackupEndpoint, archive: Archive) {
  if ((yield* readMarks(endpoint)).positionsNamed(archive).length === 0) yield* recordServing(endpoint, archive)
})
