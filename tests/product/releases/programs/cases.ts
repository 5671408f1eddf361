/** The names of the programs, such as `rows/zod/17`. A name decides all random choices of its program. */
import { libraryNames } from "./schemas/libraries.ts"

/** For each kind of program: its schema libraries, and its number of programs per library in a complete run. */
const kinds = {
  // No library has more kinds of fields, so each kind is in a row, and is added by a deploy.
  rows: { libraries: libraryNames, count: 32 },
  deploys: { libraries: libraryNames, count: 32 },
  queues: { libraries: libraryNames, count: 5 },
  counters: { libraries: ["unchecked"], count: 10 },
  references: { libraries: ["unchecked"], count: 10 },
  concurrent: { libraries: ["zod"], count: 10 },
  // Each of 13 tasks meets each of 9 reads.
  loops: { libraries: ["zod"], count: 13 * 9 }
}

export const parseCase = (name: string) => {
  const [, kind, library, number] = /^(\w+)\/(\w+)\/(\d+)$/.exec(name) ?? []
  if (!kinds[kind]?.libraries.includes(library)) throw new Error(`there is no program ${JSON.stringify(name)}`)
  return { kind, library, number: Number(number) }
}

/** Program 0 of each kind is in every run. Together they reach every call, whatever the seed is. */
export const baseCases: ReadonlyArray<string> = Object.entries(kinds).map(
  ([kind, { libraries }]) => `${kind}/${libraries[0]}/0`
)

export const completeCases = (seed: number): Array<string> =>
  Object.entries(kinds).flatMap(([kind, { count, libraries }]) =>
    libraries.flatMap((library) => Array.from({ length: count }, (_, at) => `${kind}/${library}/${seed + at}`))
  )

/** One program for each library. The seed decides its kind. And one loop. */
export const sampledCases = (seed: number): Array<string> => {
  const withSchemas = ["rows", "deploys", "deploys", "deploys", "queues"]
  const kindAt = (at: number) => withSchemas[(seed + at) % withSchemas.length]
  return [...libraryNames.map((library, at) => `${kindAt(at)}/${library}/${seed + at}`), `loops/zod/${seed}`]
}

/** The programs that run in each way. Deploys and loops are left out, because their results depend on timing. */
export const wayCases = (seed: number): Array<string> => [
  ...libraryNames.map((library, at) => `rows/${library}/${seed + at}`),
  ...["queues/zod", "counters/unchecked", "concurrent/zod"].flatMap((kind) =>
    [0, 1].map((at) => `${kind}/${seed + at}`)
  )
]

export const sampledWayCases = (seed: number): Array<string> => [`rows/zod/${seed}`]
