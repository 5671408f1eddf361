/**
 * Decides which stored element of an array an update has built anew. The new element gets the fields that only another version of the
 * program knows, so a wrong match could give one user the rights of another. In doubt an element therefore counts as new.
 */
import { contentOf } from "./compare.ts"
import { isFields } from "./withDefaults.ts"

const isIdName = (name: string): boolean => /^_?(id|ID|uuid)$|[a-z](Id|ID)$|_id$/.test(name)

/** True if both are objects with an `id`, and the two differ. */
export const haveOtherIds = (a: unknown, b: unknown): boolean =>
  isFields(a) &&
  isFields(b) &&
  a["id"] !== undefined &&
  b["id"] !== undefined &&
  contentOf(a["id"]) !== contentOf(b["id"])

/** The fields that identify an element like this stored one: its `id`, or all fields named like one, or its first field and all texts. */
const namesOfIdentity = (stored: Record<string, unknown>): ReadonlyArray<string> => {
  const names = Object.keys(stored)
  if (stored["id"] !== undefined) return ["id"]
  const ids = names.filter(isIdName)
  return ids.length > 0 ? ids : names.filter((name, at) => at === 0 || typeof stored[name] === "string")
}

/**
 * For each element of `given` its place in `stored`, or undefined if it is new. `known` has the places that are certain. Otherwise an
 * element is the stored one that equals it, or the only one with its identity.
 */
export const sameElements = (
  given: ReadonlyArray<unknown>,
  stored: ReadonlyArray<unknown>,
  known: ReadonlyArray<number | undefined>
): Array<number | undefined> => {
  const places = Array.from(given, (_, i) => known[i])
  if (!places.includes(undefined)) return places
  const free = (): Array<number> => {
    const taken = new Set(places)
    return [...stored.keys()].filter((place) => !taken.has(place))
  }
  const equal = Map.groupBy(free().reverse(), (place) => contentOf(stored[place]))
  for (const [i, element] of given.entries()) places[i] ??= equal.get(contentOf(element))?.pop()

  // Elements of a union can have different fields.
  const byNames = Map.groupBy(free(), (place) => {
    const element = stored[place]
    return JSON.stringify(isFields(element) ? namesOfIdentity(element) : [])
  })
  for (const [text, candidates] of byNames) {
    const names: ReadonlyArray<string> = JSON.parse(text)
    if (names.length === 0) continue
    const identityOf = (element: unknown) => (isFields(element) ? contentOf(names.map((name) => element[name])) : "")
    const holders = Map.groupBy(candidates, (place) => identityOf(stored[place]))
    for (const [i, element] of given.entries()) {
      const found = places[i] === undefined ? holders.get(identityOf(element)) : undefined
      if (found?.length === 1) places[i] = found.pop()
    }
  }
  return places
}
