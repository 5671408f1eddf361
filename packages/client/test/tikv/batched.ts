/** The unary method of each command of BatchCommands. */
import { services } from "@reefkv/wire"

import type { AnyMethod } from "./Behaviour.ts"

export const caseOf = ({ name }: AnyMethod): string =>
  name.replace(/^kv/i, "").replace(/^(GC|.)/, (first) => first.toLowerCase())

export const batchedMethods: ReadonlyMap<string, AnyMethod> = new Map(
  Object.values(services.Tikv.methods).map((method) => [caseOf(method), method])
)
