/**
 * Chooses the reader for a schema. Only this folder depends on the internals of zod, valibot, arktype and Effect. Standard
 * Schema is not enough, because it offers only `validate`, which lists no fields, and may be slow or have side effects.
 */
import { nodeOf } from "../tree/nodeOf.ts"
import { memoized, type Schema } from "../tree/Schema.ts"
import type { SchemaNode } from "../tree/SchemaNode.ts"
import { arktype } from "./arktype.ts"
import { effect } from "./effect.ts"
import { nodeAt } from "./reader.ts"
import { valibot } from "./valibot.ts"
import { zod } from "./zod.ts"

const ofOtherLibrary = nodeOf(() => ({ type: "unknown", mayAdd: true, isOpaque: true }))

/** Returns the root of the schema's tree. Both sides are unknown for `unchecked`, and for unsupported libraries. */
export const treeOf: (schema: Schema) => SchemaNode = memoized((schema) => {
  const { _def, _zod, ast, internal, kind } = nodeAt(schema)
  const { vendor } = nodeAt(schema, "~standard")
  if (vendor === "zod" && (_zod ?? _def) !== undefined) return zod.of(schema)
  if (vendor === "valibot" && kind === "schema") return valibot.of(schema)
  if (vendor === "arktype" && internal !== undefined) return arktype.of(internal)
  return vendor === "effect" && ast !== undefined ? effect.of(ast) : ofOtherLibrary
})

/** Like `treeOf`, but returns undefined for `unchecked`, and for unsupported libraries. */
export const knownTreeOf = (schema: Schema): SchemaNode | undefined => {
  const tree = treeOf(schema)
  return tree === ofOtherLibrary ? undefined : tree
}
