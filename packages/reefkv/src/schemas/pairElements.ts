/** Finds the elements of an input in the array that a schema has made of it. The schema can have changed, sorted and filtered them. */

import { contentOf } from "./compare.ts"
import { haveOtherIds } from "./sameElements.ts"
import { isFields } from "./withDefaults.ts"

/**
 * For each element of `given` its place in `stored`, or undefined if it is new. `known` has the places that are certain. The others are,
 * in this order: an equal element; the only one with the same value in some field; the one at the same place, if something is alike.
 * Elements with different `id`s are never the same.
 */
export const pairElements = (
  given: ReadonlyArray<unknown>,
  stored: ReadonlyArray<unknown>,
  known: ReadonlyArray<number | undefined>
): Array<number | undefined> => {
  const places = Array.from(given, (_, i) => known[i])
  if (!places.includes(undefined)) return places
  const taken = new Set(places)
  const pairBy = (find: (element: unknown, i: number) => number | undefined): void => {
    for (const [i, element] of given.entries()) {
      const place = places[i] === undefined ? find(element, i) : undefined
      if (place === undefined || taken.has(place) || haveOtherIds(element, stored[place])) continue
      places[i] = place
      taken.add(place)
    }
  }
  const free = [...stored.keys()].filter((place) => !taken.has(place))
  const equal = Map.groupBy(free.reverse(), (place) => contentOf(stored[place]))
  pairBy((element) => equal.get(contentOf(element))?.pop())

  const fields = stored.map(fieldsOf)
  const holders = Map.groupBy(
    fields.flatMap((all, place) => all.map((field) => ({ field, place }))),
    ({ field }) => field
  )
  // An element that agrees in more fields chooses first.
  const votes = given.map((element, i) => {
    const only = places[i] === undefined ? fieldsOf(element).map((field) => holders.get(field) ?? []) : []
    const candidates = only.flatMap((found) => (found.length === 1 ? found.map(({ place }) => place) : []))
    return Map.groupBy(candidates, (place) => place)
  })
  const counts = new Set(votes.flatMap((byPlace) => Array.from(byPlace.values(), ({ length }) => length)))
  for (const count of [...counts].sort((a, b) => b - a)) {
    pairBy((_, i) => [...(votes[i] ?? [])].find(([place, { length }]) => length === count && !taken.has(place))?.[0])
  }

  if (given.length !== stored.length) return places
  pairBy((element, i) => {
    const [own, others] = [fieldsOf(element), fields[i] ?? []]
    return others.length <= 1 || own.some((field) => others.includes(field)) ? i : undefined
  })
  return places
}

const fieldsOf = (element: unknown): Array<string> =>
  isFields(element) || Array.isArray(element) ? Object.entries(element).map(contentOf) : []
