/**
 * Writes `let` for `const`, as esbuild does when it bundles, but not when it only transforms a module. The compiler has
 * checked that no constant is assigned. Blanks keep all columns in place, so the source map stays valid.
 */
import type { AnyNode, Program } from "acorn"
import { type Edit, editCode } from "./compileHints.ts"
import { forChildren } from "./topLevel.ts"

export const withConstAsLet = (code: string, program: Program): string => {
  const edits: Array<Edit> = []
  const visit = (node: AnyNode): void => {
    if (node.type === "VariableDeclaration" && node.kind === "const")
      edits.push({ at: node.start, removed: "const".length, text: "let  " })
    if (node.type !== "Identifier") forChildren(node, visit)
  }
  visit(program)
  return editCode(code, edits)
}
