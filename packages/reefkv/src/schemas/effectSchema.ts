/** Loaded only for a schema of Effect, because its `Schema` module would slow the start of other programs. */
import { Schema, type SchemaAST } from "effect"
import type { Schema as StandardSchema } from "./Part.ts"

export const unknownAst: SchemaAST.AST = Schema.Unknown.ast

export const standardSchemaOf = (ast: SchemaAST.AST): StandardSchema =>
  Schema.toStandardSchemaV1(Schema.make<Schema.Codec<unknown>>(ast))
