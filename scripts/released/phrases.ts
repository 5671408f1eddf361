/**
 * Tests of releases match the wording of error messages, which is not part of the API. The runner replaces each old phrase with
 * the current one, so that these tests still check the message and everything after it.
 */

/** Applied in order, so a specific phrase comes before a general one. No replacement may contain an old phrase. */
const phrases: ReadonlyArray<readonly [released: string | RegExp, current: string]> = [
  // The value that was received.
  [", this is of type ", ", got "],
  [/(, |["'`])this is /g, "$1got "],

  // Numbers and ranges.
  ["a whole number from 0 on", "a non-negative integer"],
  ['limit must be a whole number"', 'limit must be a non-negative integer"'],
  [/a whole number from (-?\d+) to /g, "an integer between $1 and "],
  ["must be a whole number from ", "must be an integer between "],
  ["must be a whole number", "must be an integer"],
  ["timeoutMs must be a number above 0", "timeoutMs must be a positive number"],
  ["startTimeoutMs must be a number", "startTimeoutMs must be a positive number"],
  ["slowMs must be a number", "slowMs must be a non-negative number"],
  [/(must be a number |")from 0 to 1(?=[,"])/g, "$1between 0 and 1"],
  ["from 1 to 1000 processes", "between 1 and 1000 processes"],

  // Limits.
  ["deleteMany takes 100000 rows at most", "deleteMany accepts at most 100000 rows"],
  ["copyFrom copies 100000 rows at most", "copyFrom can copy at most 100000 rows"],
  ["67108864 bytes at most", "at most 67108864 bytes"],
  ["1000 different values at most", "at most 1000 distinct values"],

  // Durations.
  [/from (\d+ms) to 365000d/g, "between $1 and 365000d"],
  ["must be a time from ", "must be a duration between "],
  [/must be a time\b(?! such as)/g, "must be a duration"],

  // Timeouts.
  [/it was held until the waiting time of (\d+) ms was over/g, "timed out after $1 ms waiting for the lock"],
  [/the cluster did not serve within (\d+) ms/g, "timed out after $1 ms waiting for the cluster"],
  ["has not ended within its timeout", "the job timed out"],
  ["within its timeout of 45000 ms", "timed out after 45 s"],
  ['"within 5000 ms"', '"timed out after 5 s"'],
  ["was nearly over each time that the store", "had almost expired each time the store"],

  // Single messages.
  ["a string that is not empty", "a non-empty string"],
  ["an amount is a bigint", "the amount must be a bigint"],
  ["a key is an array", "a key must be an array"],
  ["a row is [key, value]", "a row must be [key, value]"],
  ["what collection() or queue() has returned", "a definition from collection() or queue()"],
  ["a field has one index at most", "a field can have at most one index"],
  ["has its field or fields in on", "must name its field or fields"],
  ["several fields names different ones", "fields must name distinct fields"],
  ["can have one array at most", "can have at most one array"],
  [/would compute ([\w.]+)(?: from parts)?/g, "cannot recompute $1"],
  ["Give its input for these parts", "Pass the original input for such fields"],
  [/(migration \d+) has no way back/g, "$1 is not reversible"],
  ["calls are open already", "calls are already pending"],
  ["no loopback address", "not a loopback address"],
  ["not several of them", "takes only one of"],
  ['" is wrong: Invalid value', '" is invalid: Invalid value'],
  ["the request is no JSON", "the request is not valid JSON"],
  ["the request is no valid", "the request is not a valid"],
  ["something else than its reads", "something other than its reads"],
  ['"is not whole"', '"is incomplete"'],
  ["name is no array", "name is not an array"],
  ["the schema takes no/", "the schema has no/"],
  ["still gets changes", "is still receiving changes"],
  ["has got changes since", "has received changes since"],
  ["refusal(/of another database/)", "refusal(/belongs to another/)"],
  ["not in the calendar", "not a valid date"],
  ["delimiter is in doubt", "delimiter is ambiguous"],
  ["ttlSeconds; there are ", "ttlSeconds; valid options are "],
  [/(no field town|no collection "\w+"); there are /g, "$1; available: "],
  ["a key has the parts ", "too few parts for key "],
  ['"name has no index; there are email, age"', `'there is no index on "name"; available: "email", "age"'`],
  [
    '"address.city has no unique index; there are number"',
    `'there is no unique index on "address.city"; available: "number"'`
  ],
  ['["user","slug"] has no index; there are slug,', 'there is no index on ["user","slug"]; available: "slug",'],
  ["`at has an index: ", '`index on "at": '],
  [/"this (Array|Map|Object) has no order/g, '"a value of type $1 cannot be sorted'],
  ['"includes restoreIfEmpty"', '"restoreIfEmpty cannot be false"'],
  [/(?<=["/]|backup to \S+ )stands still/g, "is stalled"],
  [/\b(ada|backoff|check|onClockWarning|onEvent|onProgress) has thrown/g, "$1 threw"],

  // Notes in the log and in the output of commands.
  ["ms, the most that it can be", "ms, the highest value that is allowed"],
  [
    "not its default, to fit the keys that are set",
    "adjusted from its default to be compatible with the configured settings"
  ],
  ["\\d+ that changed earlier", "\\d+ more, changed less recently"],

  // Paths of source files, from which pairs/thresholds.ts reads constants.
  [/database\/common\/(?=read\.|PageSize\.)/g, "database/store/"],
  ["database/common/TimeSlices.", "database/time/TimeSlices."],
  ["engine-sqlite/PackedRows.", "engine-sqlite/reads/PackedRows."],

  // Paths of source files that the trials import from a checkout.
  ['inCheckout("engine-sqlite/src/store.ts', 'inCheckout("engine-sqlite/src/store/store.ts'],
  ['inCheckout("engine-sqlite/src/options.ts', 'inCheckout("engine-sqlite/src/contract/options.ts']
]

/** Returns the source of a test with the current wording. Its lines keep their numbers. */
export const withCurrentPhrases = (source: string): string =>
  phrases.reduce((text, [released, current]) => text.replaceAll(released, current), source)

/** Tests also compare messages with the sample output in a page of the release's manual. */
export const withCurrentOutput = (page: string): string => page.replace(/^```text\n.*?^```$/gms, withCurrentPhrases)
