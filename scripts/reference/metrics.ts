/** The metrics in the source of `server`. A running process would not show those that have no sample yet. */
import { join } from "node:path"
import type { CallExpression, KeyValueProperty } from "@swc/core"
import { type Port, portsOf } from "./routes.ts"
import { nodesIn, type Source, sourcesWith } from "./Source.ts"

export interface Metric {
  readonly port: Port
  readonly name: string
  readonly type: string
  readonly labels: ReadonlyArray<string>
  readonly help: string
}

const types: ReadonlyArray<string> = ["gauge", "counter", "histogram"]

const calleeOf = ({ callee }: CallExpression): string => (callee.type === "Identifier" ? callee.value : "")

const stringAt = (call: CallExpression, index: number): string | undefined => {
  const argument = call.arguments[index]?.expression
  return argument?.type === "StringLiteral" ? argument.value : undefined
}

/** Those of `byLabel(name, …)` and of `labels: { … }`. */
const labelsIn = (tree: unknown): ReadonlyArray<string> => [
  ...nodesIn<CallExpression>(tree, "CallExpression").flatMap((call) =>
    calleeOf(call) === "byLabel" ? (stringAt(call, 0) ?? []) : []
  ),
  ...nodesIn<KeyValueProperty>(tree, "KeyValueProperty").flatMap(({ key, value }) =>
    key.type === "Identifier" && key.value === "labels" && value.type === "ObjectExpression"
      ? value.properties.flatMap((one) => {
          const label = "key" in one ? one.key : one
          return label.type === "Identifier" ? [label.value] : []
        })
      : []
  )
]

export const metricsIn = (source: Source): ReadonlyArray<Omit<Metric, "port">> => {
  const calls = nodesIn<CallExpression>(source.module, "CallExpression")
  return calls
    .filter((call) => types.includes(calleeOf(call)))
    .map((call) => {
      const [name, help] = [stringAt(call, 0), stringAt(call, 1)]
      if (name === undefined || help === undefined) {
        throw new Error(`${source.path}: name and help of a metric must be plain strings: ${source.textOf(call)}`)
      }
      // Samples can be collected in a list first.
      const samples = call.arguments[2]?.expression
      const list = samples?.type === "Identifier" ? `${samples.value}.push` : undefined
      const pushes = calls.filter(({ callee }) => callee.type === "MemberExpression" && source.textOf(callee) === list)
      return { name, help, type: calleeOf(call), labels: [...new Set(labelsIn([call, pushes]))] }
    })
}

export const metricsOf = (root: string): ReadonlyArray<Metric> =>
  sourcesWith(join(root, "packages/server/src"), /\/prometheus\.ts"/).flatMap((source) =>
    metricsIn(source).flatMap((metric) => portsOf(source.path).map((port) => ({ port, ...metric })))
  )
