/**
 * Refuses an option that is present but has no value, if it chooses where the data is or what protects it. Such a value
 * usually comes from an unset environment variable, and the default would lose or expose data.
 */
import { invalidArgument, type KvError } from "./KvError.ts"

/** Returns the error for the first such option. `remedies` has the names of the options, each with what to write instead. */
export const unsetOption = (
  where: string,
  options: object,
  remedies: Readonly<Record<string, string>>
): KvError | undefined => {
  for (const [name, remedy] of Object.entries(remedies)) {
    const value: unknown = Reflect.get(options, name)
    if (!(name in options) || (value !== undefined && value !== null && value !== "")) continue
    return invalidArgument(`${where}: ${name} is ${value === "" ? "empty" : value}. Give it a value, or ${remedy}`)
  }
  return undefined
}

export const checkSet = (where: string, options: object, remedies: Readonly<Record<string, string>>): void => {
  const error = unsetOption(where, options, remedies)
  if (error !== undefined) throw error
}
