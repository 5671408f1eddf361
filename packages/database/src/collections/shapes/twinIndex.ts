/**
 * A plain index becomes unique by a second, unique index on the same fields: its twin. The plain one stays and serves the searches, so a
 * program that declares it plain goes on working. The twin's name repeats the first field, which no definition can do. Released programs
 * take it for an ordinary index on several fields, and keep it as they write.
 */
import { indexNameWith, optionsOfIndex } from "@reefkv/format/internal"
import { fieldsOf } from "../definitions/indexEntries.ts"

export const twinOf = (name: string): string => {
  const fields = fieldsOf(name)
  return indexNameWith([...fields, ...fields.slice(0, 1)], optionsOfIndex(name))
}

/** The name by which definitions know a stored index. */
export const declaredNameOf = (name: string): string => {
  const [first = name, ...others] = fieldsOf(name)
  if (others.pop() !== first) return name
  return indexNameWith([first, ...others], optionsOfIndex(name))
}
