/** The HTTP routes in the source of `server`, each with the docstring before it. */
import { join } from "node:path"
import type { CallExpression, ExportDeclaration, Expression, ObjectExpression, VariableDeclarator } from "@swc/core"
import { nodesIn, type Source, type Spanned, sourcesWith } from "./Source.ts"

export type Port = "scheduler" | "store"

export interface Route {
  readonly port: Port
  readonly method: string
  readonly path: string
  readonly doc: string
}

const methodOfCall: Readonly<Record<string, string>> = { get: "GET", post: "POST", put: "PUT", del: "DELETE" }

/** Of a string, or of a template whose parts are constants of the file. */
const textOf = (source: Source, expression: Expression | undefined): string | undefined => {
  switch (expression?.type) {
    case "StringLiteral":
      return expression.value
    case "Identifier": {
      const constants = nodesIn<VariableDeclarator>(source.module, "VariableDeclarator")
      const init = constants.find(({ id }) => id.type === "Identifier" && id.value === expression.value)?.init
      return init?.type === "StringLiteral" ? init.value : undefined
    }
    case "TemplateLiteral": {
      const values = expression.expressions.map((part) => textOf(source, part))
      return values.includes(undefined)
        ? undefined
        : expression.quasis.map(({ raw }, i) => raw + (values[i] ?? "")).join("")
    }
    default:
      return undefined
  }
}

/** A route is `get(path, …)` and its like, or `{ method, path, … }`. */
export const routesIn = (source: Source): ReadonlyArray<Omit<Route, "port">> => {
  const calls = nodesIn<CallExpression>(source.module, "CallExpression").map((node) => ({
    node,
    method: node.callee.type === "Identifier" ? methodOfCall[node.callee.value] : undefined,
    path: node.arguments[0]?.expression
  }))
  const objects = nodesIn<ObjectExpression>(source.module, "ObjectExpression").map((node) => {
    const field = (name: string) =>
      node.properties.flatMap((one) =>
        one.type === "KeyValueProperty" && one.key.type === "Identifier" && one.key.value === name ? [one.value] : []
      )[0]
    return { node, method: textOf(source, field("method")), path: field("path") }
  })
  const found = [...calls, ...objects]
    .sort((a, b) => a.node.span.start - b.node.span.start)
    .flatMap(({ method, node, path: expression }) => {
      const path = method === undefined ? undefined : textOf(source, expression)
      return method !== undefined && path?.startsWith("/") ? [{ node, method, path }] : []
    })
  // The only route of a file can have the docstring of the function that makes it.
  const docAround = ({ span }: Spanned): string => {
    const around = nodesIn<ExportDeclaration>(source.module, "ExportDeclaration").find(
      (one) => one.span.end >= span.end
    )
    return found.length === 1 && around !== undefined ? source.docOf(around) : ""
  }
  return found.map(({ method, node, path }) => ({ method, path, doc: source.docOf(node) || docAround(node) }))
}

/** The folder of a file says which process serves it; both use the others. */
export const portsOf = (path: string): ReadonlyArray<Port> => {
  if (/\/server\/src\/(pd|dashboard|group)\//.test(path)) return ["scheduler"]
  return /\/server\/src\/(store|status)\//.test(path) ? ["store"] : ["scheduler", "store"]
}

export const routesOf = (root: string): ReadonlyArray<Route> =>
  sourcesWith(join(root, "packages/server/src"), /\bRoute\b/).flatMap((source) =>
    routesIn(source).flatMap((route) => portsOf(source.path).map((port) => ({ port, ...route })))
  )
