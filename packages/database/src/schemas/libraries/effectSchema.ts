/**
 * Decodes values with a modified copy of the AST of an Effect 4 schema. This module is loaded on first use, so that
 * programs without such schemas start faster.
 *
 * Only the program's own copy of Effect may parse that AST. ReefKV bundles another copy, and the parsers of each copy
 * mark an absent or unchanged value with private symbols. The only way to reach the parser from a schema is
 * `rebuild(ast).makeEffect`, which constructs a value instead of decoding it. So each node is wrapped in a node that
 * requests the decoding parser.
 *
 * Source: `compile` in Effect's `internal/schema/interpreter.ts`, and `getParser` in `SchemaAST.ts`.
 */
import { Cause, Effect, Exit, SchemaIssue } from "effect"
import { memoized, type Schema } from "../tree/Schema.ts"
import { runEffect } from "./runEffect.ts"

type Parser = (input: unknown) => unknown
type Compile = (ast: Ast) => Parser

interface Ast {
  readonly _tag: string
  readonly context?: { readonly isOptional: boolean }
  readonly encoding?: ReadonlyArray<{ readonly to: Ast }> | undefined
  getParser(compile: Compile): Parser
  recur?(): Ast
}

interface EffectSchema extends Schema {
  rebuild(ast: Ast): { makeEffect(input: unknown, options: object): Effect.Effect<unknown, SchemaIssue.Issue> }
}

/**
 * The tag of the wrapper nodes. For this tag, Effect neither constructs a class nor generates code that would bypass
 * the node's `getParser`.
 */
const _tag = "Suspend"

/** Accepts any value as it is, and an absent key. */
export const anyAst: Ast = { _tag: "Unknown", context: { isOptional: true }, getParser: () => Exit.succeed }

/**
 * Wraps a node so that it decodes, with its checks and transformations. Its parser gets no compiler for fields, so it
 * applies no constructor defaults.
 */
const decoding: (ast: Ast) => Ast = memoized((ast) =>
  Object.assign(Object.create(ast), {
    _tag,
    encoding: ast.encoding?.map((link) => ({ ...link, to: decoding(link.to) })),
    getParser: (compile: Compile) => ast.getParser((child) => compile(decoding(child)))
  })
)

const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1()

/**
 * Returns a Standard Schema that decodes with `ast`. Each node of `ast` must be `anyAst`, or come from the same copy of
 * Effect as `schema`.
 */
export const withAst = (schema: EffectSchema, ast: Ast): Schema => {
  // `makeEffect` removes the transformations of all nodes that it reaches. This root's `recur` keeps it from reaching
  // the real nodes.
  const root: Ast = { _tag, getParser: (compile) => compile(decoding(ast)), recur: () => root }
  const rebuilt = schema.rebuild(root)
  const validate = (input: unknown) =>
    runEffect(
      Effect.match(
        Effect.suspend(() => rebuilt.makeEffect(input, { parseOptions: { errors: "all" } })),
        { onFailure: formatIssue, onSuccess: (value) => ({ value }) }
      ),
      (exit) => (Exit.isSuccess(exit) ? exit.value : { issues: [{ message: Cause.pretty(exit.cause) }] })
    )
  return { "~standard": { ...schema["~standard"], validate } }
}
