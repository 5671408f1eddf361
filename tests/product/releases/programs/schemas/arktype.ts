import { type } from "arktype"
import { generatedDate } from "../side/virtualClock.ts"
import { hasTeam, hasValidNote, isNatural, orZero, rounded, withSlug, withTeamOfNote } from "./fields.ts"
import type { Library } from "./libraries.ts"

const stripping = (shape) => type({ ...shape, "+": "delete" })

export const arktype: Library = {
  fields: {
    string: "string",
    number: "number",
    boolean: "boolean",
    bigint: "bigint",
    date: "Date",
    bytes: "TypedArray.Uint8",
    choice: "'free' | 'paid'",
    unknown: "unknown",
    optional: ["string | undefined", "?"],
    nullable: "string | null",
    defaulted: "number = 5",
    generated: ["Date", "=", generatedDate],
    preprocessed: [type("unknown").pipe(orZero, type("number")), "=", null],
    coerced: type("string | number").pipe((given) => Number(given), type("number")),
    trimmed: "string.trim",
    rounded: type("number").pipe(rounded),
    parsed: type("string.date.parse").or("Date"),
    piped: type("string").pipe((text) => text.toUpperCase(), type("string")),
    refined: type("number").narrow(isNatural),
    union: "string | number",
    tagged: type({ type: "'card'", last: "number" }).or({ type: "'cash'" }),
    tags: ["string[]", "=", () => []],
    tuple: ["string", "number"],
    nested: { city: "string", "zip?": "number" },
    lines: type({ id: "number", count: "number" }).array(),
    record: { "[string]": "number" },
    map: "Map",
    set: "Set"
  },
  objects: {
    plain: (shape) => type(shape),
    strict: (shape) => type({ ...shape, "+": "reject" }),
    stripping,
    deeplyStripping: (shape) => type(shape).onDeepUndeclaredKey("delete"),
    refined: (shape) => type(shape).narrow(hasTeam),
    transformed: (shape) => stripping(shape).pipe(withSlug),
    preprocessed: (shape) => type("object").pipe(withTeamOfNote, stripping(shape)),
    inputChecked: (shape) => stripping(shape).filter(hasValidNote),
    looseChecked: (shape) => type(shape).filter(hasValidNote),
    outputChecked: (shape) => stripping(shape).narrow(hasValidNote)
  }
}
