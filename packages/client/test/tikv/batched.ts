/** The unary method of each command of BatchCommands. */
import { services } from "@reefkv/wire"
import { propertyName } from "../../../wire/scripts/schema.ts"
import type { AnyMethod } from "./Behaviour.ts"

export const caseOf = ({ name }: AnyMethod): string => propertyName(name.replace(/^kv/i, ""))

export const batchedMethods: ReadonlyMap<string, AnyMethod> = new Map(
  Object.values(services.Tikv.methods).map((method) => [caseOf(method), method])
)
