/** The kinds of fields with their valid inputs, and the functions that the schemas of all libraries share. */

/** Among the inputs, it means that the field is left out. */
export const absent = Symbol("absent")

/** Each call makes new objects, because programs change their inputs after a write. */
export const inputsOf: Readonly<Record<string, () => ReadonlyArray<unknown>>> = {
  string: () => ["a", "B", "ab", "é"],
  number: () => [0, 1, 2, -1.5],
  boolean: () => [true, false],
  bigint: () => [0n, 7n],
  date: () => [new Date(0), new Date(1500)],
  bytes: () => [new Uint8Array([1]), new Uint8Array([2, 3])],
  choice: () => ["free", "paid"],
  unknown: () => [1, "a", { deep: [1] }, null],
  optional: () => [absent, undefined, "a", "b"],
  nullable: () => [null, "a", "b"],
  defaulted: () => [absent, 1, 2],
  generated: () => [absent, new Date(1500)],
  preprocessed: () => [absent, null, 1, 2],
  coerced: () => ["1", 2, "2.5"],
  coercedText: () => [absent, "a", 2],
  caught: () => [absent, 1, "a", -1],
  trimmed: () => ["a", " b "],
  rounded: () => [1, 4.5, 100],
  parsed: () => ["2020-01-01T00:00:00.000Z", "2021-01-01T00:00:00.000Z"],
  piped: () => ["a", "abc"],
  filled: () => [absent, "a"],
  refined: () => [0, 1, 2],
  awaited: () => [0, 1, 2],
  union: () => ["a", 1],
  tagged: () => [{ type: "card", last: 4 }, { type: "cash" }, { type: "cash", extra: 1 }],
  tags: () => [absent, [], ["t"], ["t", "u", "t"]],
  tuple: () => [
    ["a", 1],
    ["b", 2]
  ],
  nested: () => [{ city: "Oslo" }, { city: "Lima", zip: 2 }, { city: "Oslo", extra: "x" }],
  lines: () => [
    [],
    [{ id: 1, count: 1 }],
    [
      { id: 2, count: 1, extra: 1 },
      { id: 1, count: 2 }
    ]
  ],
  record: () => [{}, { a: 1 }, { a: 2, b: 1 }],
  map: () => [new Map(), new Map([["a", 1]])],
  set: () => [new Set(), new Set(["a", "b"])]
}

/** The libraries differ in where they accept a missing value, but all accept this one. */
export const validInputOf = (kind: string): unknown => inputsOf[kind]().find((input) => (input ?? absent) !== absent)

/** The index on a field of each kind, if it is not the field itself. */
export const indexPaths: Readonly<Record<string, string | null>> = {
  tagged: "tagged.type",
  tags: "tags[]",
  nested: "nested.city",
  lines: "lines[].id",
  set: "set[]",
  tuple: null,
  record: null,
  map: null,
  unknown: null
}

export const badValues = (): ReadonlyArray<unknown> => [
  absent,
  undefined,
  null,
  Number.NaN,
  -7,
  "text",
  {},
  [1],
  new Date(Number.NaN),
  () => 1
]

export const isNatural = (number: number): boolean => number >= 0
export const rounded = (number: number): number => Math.round(number)
export const orZero = (given: unknown): unknown => given ?? 0
export const hasTeam = (row): boolean => row.team >= 0
export const withSlug = (row) => ({ ...row, slug: `team-${row.team}` })
/** These two read a field that the schema does not declare. */
export const hasValidNote = (input): boolean => input?.note === undefined || typeof input.note === "string"
export const withTeamOfNote = (input) => (input?.note === "n2" ? { ...input, team: 2 } : input)
