/**
 * Decodes with a changed copy of the AST of an Effect 4 schema. It is loaded on first use, to keep the start of other programs fast.
 *
 * Only the program's own copy of Effect may parse that AST. The package bundles another copy, and the parsers of each copy mark an
 * absent or unchanged value with private symbols. The only way from a schema to its parser is `rebuild(ast).makeEffect`, which
 * constructs a value instead of decoding it. So each node is wrapped in one that asks for its decoding parser.
 *
 * Source: `compile` in Effect's `internal/schema/interpreter.ts`, and `getParser` in `SchemaAST.ts`.
 */
import { Cause, Effect, Exit, SchemaIssue } from "effect"
import { memoized, type Schema } from "./Part.ts"
import { runEffect } from "./runEffect.ts"

type Parser = (input: unknown) => unknown
type Compile = (ast: Ast) => Parser

interface Ast {
  readonly _tag: string
  readonly encoding?: ReadonlyArray<{ readonly to: Ast }> | undefined
  getParser(compile: Compile): Parser
  recur?(): Ast
}

interface EffectSchema extends Schema {
  rebuild(ast: Ast): { makeEffect(input: unknown, options: object): Effect.Effect<unknown, SchemaIssue.Issue> }
}

/** Effect neither constructs a class for a node with this tag, nor generates code that would bypass its `getParser`. */
const _tag = "Suspend"

/** Accepts any value as it is. */
export const anyAst: Ast = { _tag: "Unknown", getParser: () => Exit.succeed }

/** The node with its checks and transformations. Its parser gets no compiler for fields, so it applies no constructor's default. */
const decoding: (ast: Ast) => Ast = memoized((ast) =>
  Object.assign(Object.create(ast), {
    _tag,
    encoding: ast.encoding?.map((link) => ({ ...link, to: decoding(link.to) })),
    getParser: (compile: Compile) => ast.getParser((child) => compile(decoding(child)))
  })
)

const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1()

/** `ast` consists of nodes of the same copy of Effect as `schema`, and of `anyAst`. */
export const withAst = (schema: EffectSchema, ast: Ast): Schema => {
  // `makeEffect` removes the transformations of all nodes that it reaches, and `recur` hides those below this one.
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
