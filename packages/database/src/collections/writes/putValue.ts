/**
 * Checks the value of a `put` at its call. The stored row can matter only if the schema changes, refuses or does not know a part of the
 * value. Only then does the write read that row, in its transaction; see finalRows.ts.
 */
import type { CollectionErrorDetails } from "../../common/errors.ts"
import { baseOf, carriesBases, copyWithBases } from "../../schemas/bases.ts"
import { orElse } from "../../schemas/compare.ts"
import { hasTransforms, hasUnknowns, mayHaveUnknowns } from "../../schemas/quickChecks.ts"
import { inputFor, rewritten } from "../../schemas/rewritten.ts"
import { changesNothing, runOf } from "../../schemas/runs.ts"
import { run, type Steps } from "../../schemas/steps.ts"
import { type Path, validatedNow, type Wait } from "../../schemas/validated.ts"
import type { Origin, PackedRow } from "../rows/PackedRows.ts"
import type { Mode, RowWriter } from "./RowWriter.ts"

export interface Putting {
  /** An insert has no stored row. */
  readonly mode: Mode
  /** The option of the call. */
  readonly fresh: boolean | undefined
  readonly wait?: Wait | undefined
}

export interface PutValue extends Omit<PackedRow, "packed"> {
  /** With `withBase`, this and `encoded` are provisional. */
  readonly output: unknown
}

type Encode = (output: unknown) => Uint8Array

const noBytes = new Uint8Array()
const freshOrigin: Origin = { isFresh: true }

/** Returns a promise only if the schema is asynchronous. Otherwise it throws its errors. */
export const putValue = (
  writer: RowWriter,
  putting: Putting,
  value: unknown,
  details: CollectionErrorDetails,
  encode: Encode = (output) => writer.encode(output, details)
): PutValue | Promise<PutValue> => {
  const { schema } = writer.definition
  const { fresh, wait } = putting
  const given = fresh === true ? undefined : inputFor(schema, value)
  if (given === undefined) {
    const origin = fresh === true ? freshOrigin : undefined
    return validatedNow(schema, value, details, (output) => ({ output, encoded: encode(output), origin }), wait)
  }
  const checking = run(checked(writer, putting, given, details, encode))
  return checking instanceof Promise && wait !== undefined ? wait(checking) : checking
}

function* checked(
  { access, definition }: RowWriter,
  { mode, fresh = definition.fresh }: Putting,
  given: unknown,
  details: CollectionErrorDetails,
  encode: Encode
): Steps<PutValue> {
  const { schema } = definition
  const first = yield* runOf(schema, copyWithBases(given), details)
  const { output, refusal } = first
  const isBlind = refusal === undefined && changesNothing(given, output) && !hasUnknowns(schema, given)
  if (isBlind) return { output, encoded: encode(output) }
  const onKept = fresh === undefined ? (path: Path) => access.shapes.onKept(definition, path) : undefined
  const rules = { isPut: true, fresh: fresh === true || !hasTransforms(schema) || undefined, onKept, first }
  const origin = mayHaveUnknowns(schema, given) ? { given } : undefined
  function* over(stored: unknown): Steps<PutValue> {
    const isNew = stored === undefined && refusal === undefined && !carriesBases(given)
    const result = isNew ? output : yield* rewritten(definition, stored, given, rules, details)
    return { output: result, encoded: encode(result), origin }
  }
  if (mode === "insert" || baseOf(given)?.source.schema === schema) return yield* over(undefined)
  const withBase = async (stored: unknown) => (await run(over(stored))).encoded
  return { output: output ?? given, encoded: orElse(() => encode(output ?? given), noBytes), origin, withBase }
}
