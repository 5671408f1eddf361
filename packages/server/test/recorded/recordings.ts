/** The files in `data`. README.md describes their notation. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { gunzipSync } from "node:zlib"

/** A message with the field names of kvproto. */
export type Fields = { readonly [name: string]: unknown }

export interface Step {
  readonly cmd: string
  readonly note?: string
  readonly req: Fields
  readonly resp: Fields
  /** Fields to remove from the context. */
  readonly without?: ReadonlyArray<string>
  /** The next step `Join` has the reply. */
  readonly background?: boolean
}

export interface Sequence {
  readonly id: string
  readonly suite: string
  /** The keys of the splits before the first step. */
  readonly setup?: ReadonlyArray<ReadonlyArray<string>>
  readonly steps: ReadonlyArray<Step>
}

export const readRecording = <Line>(name: string): ReadonlyArray<Line> =>
  gunzipSync(readFileSync(join(import.meta.dir, "data", `${name}.jsonl.gz`)))
    .toString()
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line))

/** The value at a path such as `region.peers.0.id`. */
export const valueAt = <Value = Fields | undefined>(message: unknown, path: string): Value =>
  path.split(".").reduce((value, name) => (value as Fields | undefined)?.[name], message) as Value
