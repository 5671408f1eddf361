/** `backup verify <folder>`. It needs no cluster and no database. */
import type { Access } from "@reefkv/backup"
import { plural } from "@reefkv/backup"
import { terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { progressOf } from "../backup/copying.ts"
import { showSteps } from "../backup/showSteps.ts"
import { CtlError } from "../CtlError.ts"
import { backups } from "../openEndpoint.ts"
import { print } from "../root.ts"

const timeOf = (ms: number): string => new Date(ms).toISOString()

const verifyManual = Effect.fnUntraced(function* (folder: string, access: Access) {
  const { dateMs, files } = yield* (yield* backups).verifyManual(folder, access, progressOf("check"))
  const time = timeOf(dateMs)
  yield* print(
    { folder, intact: true, files, restorable: [{ from: time, until: time }] },
    () => `The manual backup of ${time} is intact: ${plural(files, "file")}`
  )
})

export const verifyBackup = Effect.fnUntraced(function* (folder: string, access: Access) {
  const { folderOpener, openContinuous, verifyArchive } = yield* backups
  const archive = yield* openContinuous(folder, access)
  if (archive === undefined) return yield* verifyManual(folder, access)
  const { bases, changes, objects, problems, ...found } = yield* showSteps((show) =>
    verifyArchive(archive, show, folderOpener(archive, access))
  )
  const restorable = found.restorable.map(({ from, until }) => ({ from: timeOf(from), until: timeOf(until) }))
  const gaps = found.gaps.map(({ dateMs, reason }) => ({ after: timeOf(dateMs), reason }))
  const intact = problems.length === 0
  const lines = [
    `The archive is ${intact ? "intact" : "damaged"}: ${plural(bases, "base")}, ${plural(objects, "log object")}, ${plural(changes, "change")}`,
    ...restorable.map(({ from, until }) => `Restorable from ${from} until ${until}`),
    ...gaps.map(({ after, reason }) => `A gap follows ${after}, because ${reason}`),
    ...problems.map((problem) => `Problem: ${problem}`)
  ]
  yield* print({ folder, intact, bases, objects, changes, restorable, gaps, problems }, () =>
    lines.map(terminalLine).join("\n")
  )
  if (!intact) return yield* new CtlError({ message: `${archive.name} is damaged` })
  if (bases === 0) {
    return yield* new CtlError({
      message: `${archive.name} can restore nothing, because its first base is not complete`
    })
  }
})
