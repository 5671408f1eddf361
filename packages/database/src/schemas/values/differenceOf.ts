import { type Fields, isFields } from "../structure/Fields.ts"
import { isEqual } from "./compare.ts"

type Path = Array<string>

/** Adds the paths of the differences to `found`, until it has `max` paths. `path` leads to the two values. */
const collect = (a: unknown, b: unknown, path: Path, found: Array<Path>, max: number): Array<Path> => {
  if (a === b || found.length === max) return found
  const isPair = Array.isArray(a) ? Array.isArray(b) && a.length === b.length : isFields(a) && isFields(b)
  if (!isPair) {
    if (!isEqual(a, b)) found.push([...path])
    return found
  }
  const [one, other] = [a as Fields, b as Fields]
  const visit = (name: string | number): void => {
    if (one[name] === other[name]) return
    path.push(String(name))
    collect(one[name], other[name], path, found, max)
    path.pop()
  }
  if (Array.isArray(a)) for (let i = 0; i < a.length; i++) visit(i)
  else {
    for (const name in one) visit(name)
    for (const name in other) if (!Object.hasOwn(one, name)) visit(name)
  }
  return found
}

/** Returns the path of each difference between two values. A field that is undefined equals an absent field. */
export const differencesOf = (a: unknown, b: unknown): Array<Path> => collect(a, b, [], [], Number.POSITIVE_INFINITY)

/** Returns the path of the first difference between two values, or undefined if they are equal. */
export const differenceOf = (a: unknown, b: unknown): Path | undefined => collect(a, b, [], [], 1)[0]
