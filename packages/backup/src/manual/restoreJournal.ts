/**
 * What a backup or a restore has done so far, as JSON lines: its plan, then a line for each finished part. A command that was
 * interrupted is run again and goes on after the last line. A line that was cut by a crash does not count.
 */
import { readFile, rm } from "node:fs/promises"
import { dirname } from "node:path"
import { Effect, Option, Schema, type Scope, Semaphore } from "effect"
import type { BackupError } from "../common/BackupError.ts"
import { onFile, openNewFile, openToAppend, syncContent, syncFolder } from "./dataFile.ts"

export interface Journal<Plan, Part> {
  readonly plan: Plan
  /** Finished before this start. */
  readonly done: ReadonlyArray<Part>
  readonly add: (part: Part) => Effect.Effect<void, BackupError>
  readonly remove: Effect.Effect<void, BackupError>
}

const isAbsent = ({ message }: BackupError): boolean => message.includes("ENOENT")

/** The lines of an earlier start; undefined if there is no valid plan. */
export const readJournal = Effect.fnUntraced(function* <Plan, Part>(
  path: string,
  schemas: {
    readonly plan: Schema.ConstraintDecoder<Plan, never>
    readonly part: Schema.ConstraintDecoder<Part, never>
  }
) {
  const text = yield* Effect.catch(
    onFile(path, () => readFile(path, "utf8")),
    (error) => (isAbsent(error) ? Effect.succeed("") : Effect.fail(error))
  )
  const [first = "", ...rest] = text.split("\n")
  const plan = Schema.decodeUnknownOption(Schema.fromJsonString(schemas.plan))(first)
  if (Option.isNone(plan)) return undefined
  const decode = Schema.decodeUnknownOption(Schema.fromJsonString(schemas.part))
  return { plan: plan.value, done: rest.flatMap((line) => Option.toArray(decode(line))) }
})

/** Opens the journal to add to it; a new one begins with `plan`. */
export const openJournal = Effect.fnUntraced(function* <Plan, Part>(
  path: string,
  earlier: { readonly plan: Plan; readonly done: ReadonlyArray<Part> } | undefined,
  plan: Plan
): Effect.fn.Return<Journal<Plan, Part>, BackupError, Scope.Scope> {
  const file = yield* Effect.acquireRelease(
    onFile(path, () => (earlier === undefined ? openNewFile(path) : openToAppend(path))),
    (opened) => Effect.promise(() => opened.close())
  )
  // Writes take turns, because only one of two concurrent syncs would report a failure.
  const turn = Semaphore.makeUnsafe(1)
  const write = (value: unknown) =>
    turn.withPermit(
      Effect.andThen(
        onFile(path, () => file.appendFile(`${JSON.stringify(value)}\n`)),
        syncContent(path, file)
      )
    )
  // A folder with files but without this one cannot be continued.
  if (earlier === undefined) yield* Effect.andThen(write(plan), syncFolder(dirname(path)))
  // The last line may have been cut.
  else yield* onFile(path, () => file.appendFile("\n"))
  return {
    plan: earlier?.plan ?? plan,
    done: earlier?.done ?? [],
    add: write,
    remove: onFile(path, () => rm(path))
  }
})
