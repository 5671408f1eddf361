/**
 * A plain index is made unique by adding a second, unique index on the same fields, called its twin. The plain index
 * stays and serves the searches, so a program that declares it as plain continues to work. The twin's name repeats the
 * first field, which no definition can do. Earlier releases treat the twin as an ordinary index on several fields, and
 * maintain it when they write.
 */
import { indexNameWith, optionsOfIndex } from "../../format/indexPaths.ts"
import { fieldsOf } from "../definitions/indexEntries.ts"

export const twinOf = (name: string): string => {
  const fields = fieldsOf(name)
  return indexNameWith([...fields, ...fields.slice(0, 1)], optionsOfIndex(name))
}

/**
 * Returns the name under which a definition declares a stored index. For a twin, that is the name of the original
 * index.
 */
export const declaredNameOf = (name: string): string => {
  const [first = name, ...others] = fieldsOf(name)
  if (others.pop() !== first) return name
  return indexNameWith([first, ...others], optionsOfIndex(name))
}
