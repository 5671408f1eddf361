/** `Engine.checkpoint`: copies `data.db` into a new directory, which can be opened only once the copy is complete and verified. */
import { mkdirSync, rmSync } from "node:fs"
import { dirname, join } from "node:path"
import { createEmptyFile, makeDirectory, syncDirectory, syncFile } from "@reefkv/disk/internal"
import { type EngineError, type EngineService, writeDirectoryMarker } from "@reefkv/engine"
import { verifyRows } from "@reefkv/engine/internal"
import { Effect } from "effect"
import { kind } from "../contract/options.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { dataRole } from "../info/storeFile.ts"
import { removeJournalMark } from "../journal/JournalMark.ts"
import type { FileWorker } from "../worker/FileWorker.ts"
import { failureOf } from "../worker/workerProtocol.ts"

export interface CopySource extends Pick<EngineService, "digests"> {
  readonly flush: Effect.Effect<void, EngineError>
  readonly copier: () => Pick<FileWorker, "request">
}

export const copyDataFile = Effect.fnUntraced(function* (
  source: CopySource,
  target: string
): Effect.fn.Return<void, EngineError> {
  const file = join(target, dataRole.name)
  const toError = (cause: unknown): EngineError => toEngineError(cause, "copying data.db", file)
  const create = (): void => {
    makeDirectory(dirname(target))
    mkdirSync(target, { mode: 0o700 })
    // Create the file first. SQLite accepts an existing empty file as the target of a copy.
    createEmptyFile(file)
  }
  const publish = (): void => {
    removeJournalMark(file)
    syncFile(file)
    // The data file's name must be durable before the marker is written.
    syncDirectory(target)
    writeDirectoryMarker(target, kind)
    syncDirectory(dirname(target))
  }
  yield* Effect.try({ try: create, catch: (cause) => toEngineError(cause, "making the directory of the copy", target) })
  yield* source.flush
  yield* Effect.callback<void, EngineError>((resume) => {
    source
      .copier()
      .request({ type: "copy", to: file }, (answer) =>
        resume(answer.type === "failed" ? Effect.fail(toError(failureOf(answer))) : Effect.void)
      )
  })
  const mismatch = (yield* verifyRows(source)).find(({ range }) => range !== undefined)
  if (mismatch !== undefined) {
    yield* Effect.try({ try: () => rmSync(target, { recursive: true }), catch: toError })
    return yield* mismatch
  }
  yield* Effect.try({ try: publish, catch: toError })
})
