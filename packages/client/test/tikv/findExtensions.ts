/** Walks a message along its .proto file. */
import type { Codec } from "@reefkv/wire"
import { fullName, loadFiles, propertyName } from "../../../wire/scripts/schema.ts"
import { ownEnumValues, ownFields } from "./extensions.ts"

type Type = ReturnType<typeof loadFiles>[number]["messages"][number]
type Visit = (message: Record<string, unknown>, found: Array<string>) => void

export const protoFiles = loadFiles()
const types = new Map(protoFiles.flatMap(({ messages }) => messages.map((type) => [fullName(type), type])))
const visits = new Map<Type, ReadonlyArray<Visit>>()

const isSet = (value: unknown): boolean =>
  value instanceof Uint8Array || Array.isArray(value) ? value.length > 0 : Boolean(value)

const visitsOf = (type: Type): ReadonlyArray<Visit> =>
  type.fieldsArray.flatMap((field): Array<Visit> => {
    const name = propertyName(field.name)
    const label = `${fullName(type)}.${field.name}`
    const holder = field.partOf ? propertyName(field.partOf.name) : name
    const read = (message) => {
      if (!field.partOf) return message[name]
      return message[holder]?.case === name ? message[holder].value : undefined
    }
    if (ownFields[fullName(type)]?.includes(field.name)) {
      const unset = field.repeated ? [] : undefined
      return [
        (message, found) => {
          const value = read(message)
          if (!isSet(value)) return
          found.push(`the field ${label}`)
          const zeros = { boolean: false, number: 0, bigint: 0n, string: "" }
          const zero = value instanceof Uint8Array ? new Uint8Array() : (zeros[typeof value] ?? unset)
          message[holder] = field.partOf ? undefined : zero
        }
      ]
    }
    const inner = field.resolvedType
    if (inner === null) return []
    const valuesIn = (message): Iterable<never> => {
      const value = read(message)
      if (value === undefined) return []
      if (field.map) return value instanceof Map ? value.values() : Object.values(value)
      return field.repeated ? value : [value]
    }
    if ("fieldsArray" in inner) {
      return [
        (message, found) => {
          for (const value of valuesIn(message)) walk(inner, value, found)
        }
      ]
    }
    const own = ownEnumValues[fullName(inner)] ?? []
    const known = new Set(Object.entries(inner.values).flatMap(([key, value]) => (own.includes(key) ? [] : value)))
    return [
      (message, found) => {
        for (const value of valuesIn(message)) if (!known.has(value)) found.push(`the value ${value} of ${label}`)
      }
    ]
  })

const walk = (type: Type, message: Record<string, unknown>, found: Array<string>): void => {
  if (!visits.has(type)) visits.set(type, visitsOf(type))
  for (const visit of visits.get(type) ?? []) visit(message, found)
}

/** Names the fields and enum values that kvproto lacks, and clears those fields. */
export const removeExtensions = (codec: Codec<object>, message: object): Array<string> => {
  const found: Array<string> = []
  walk(types.get(codec.name) as Type, message as Record<string, unknown>, found)
  return found
}
