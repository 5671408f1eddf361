/** Recognises the differences that come from fields which a program's schema does not declare. */
import { decodeRow, decodeValue } from "@reefkv/database"
import type { Difference } from "./differences.ts"
import { show } from "./side/show.ts"

/** Removes each field with one of these names from the text of a value. */
const without = (text: string, names: ReadonlyArray<string>): string => {
  const start = new RegExp(`(, |(?<=\\{))(${names.join("|")}): `).exec(text)
  if (start === null) return text
  let end = start.index + start[0].length
  for (let depth = 0; end < text.length && (depth > 0 || !",}".includes(text[end])); end++) {
    if ("{[(".includes(text[end])) depth += 1
    else if ("}])".includes(text[end])) depth -= 1
  }
  return without(text.slice(0, start.index) + text.slice(end).replace(start[1] === "" ? /^, / : /^/, ""), names)
}

/** Returns whether two texts differ only by undeclared fields. In a deploy, those include the other version's fields. */
const hasMore = ({ step, traits }: Difference, longer: string, shorter: string): boolean => {
  const kinds = traits.filter((one) => one.startsWith("field ")).map((one) => one.slice("field ".length))
  const isDeploy = traits.some((one) => /rename|computed value/.test(one)) || /^(older|newer)/.test(step)
  const names = ["note", "extra", "plan", "revision", "fax", "gift", ...(isDeploy ? kinds : [])]
  const count = (text: string) => text.match(new RegExp(`\\b(${names.join("|")}): `, "g"))?.length ?? 0
  return count(longer) > count(shorter) && without(longer, names) === without(shorter, names)
}

export const hidesFields = (difference: Difference): boolean => {
  const { at, previous, today } = difference
  const nestedIn = (text: string) => text.match(/\b(fax|gift): /g)?.length
  return at !== "stored" && nestedIn(previous) === nestedIn(today) && hasMore(difference, previous, today)
}

/** Shows the value in a line of `Step.stored`, if the line is that of a row. */
const rowIn = (line = ""): string => {
  const printed = /^\["(?:users|copies)", 0, \d+\] = (.*%.*)$/.exec(line)?.[1]
  if (printed === undefined) return line
  const text = printed.replace(/%(..)/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)))
  const { encoded, ...header } = decodeRow(new Uint8Array(Buffer.from(text, "latin1")))
  return show([header, decodeValue(encoded)])
}

/** A row keeps fields that it would have lost. Its index entries may differ too. */
export const keepsFields = (difference: Difference): boolean => {
  const { previousStep, step, storedBefore } = difference.context
  const linesOf = (lines: ReadonlyArray<string> = []) =>
    new Map([...storedBefore, ...lines.map((line) => [line.split(" = ")[0], line] as const)])
  const [previous, today] = [linesOf(previousStep.stored), linesOf(step?.stored)]
  const isKept = () => [...today].some(([key, line]) => hasMore(difference, rowIn(line), rowIn(previous.get(key))))
  return difference.at === "stored" && isKept()
}

export const refusesLoss = ({ at, previous, today }: Difference): boolean =>
  at === "events"
    ? previous.startsWith('{type: "field-dropped"')
    : /^throws CollectionError\(reason: "invalid-value".* field: "(nested\.fax|lines\[\]\.gift)"/.test(today)
