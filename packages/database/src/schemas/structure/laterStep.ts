/**
 * Computes the outputs of a pipe, a codec or a transform. The last step declares the types. But a value at any depth
 * counts as required only if the first step requires it too, because an intermediate step can supply what the input
 * lacks.
 */
import { type AbsentType, anything, type Output, type Outputs, optional } from "./Output.ts"

type Parent = Extract<Output, { readonly rest: Outputs }>

const absentTypes: ReadonlyArray<AbsentType> = ["undefined", "null"]

const accepts = (input: Output, absent: AbsentType): boolean =>
  input.type === "unknown" ||
  input.type === absent ||
  (input.type === "default" && absent === "undefined") ||
  (input.type === "not required" && input.absent === absent)

/** Combines `outputs`, which describe the last step, with `before`, which describes the previous steps. */
export const asLaterStep = (before: Outputs, outputs: ReadonlyArray<Output>): ReadonlyArray<Output> => {
  const inputs = before().flatMap((one) => (one.type === "unknown" ? (one.input?.() ?? one) : one))
  const own = outputs.map((output): Output => {
    if (output.type === "unknown") return { type: "unknown", input: () => inputs }
    return "rest" in output ? withInnerSteps(inputs, output) : output
  })
  const accepted = absentTypes.filter((absent) => inputs.some((input) => accepts(input, absent)))
  return [...own, ...accepted.map((absent): Output => ({ type: "not required", absent }))]
}

const withInnerSteps = (inputs: ReadonlyArray<Output>, output: Parent): Output => {
  const parents = inputs.filter((one): one is Parent => one.type === output.type)
  // An input of another type, such as a JSON string, says nothing about which nested values are required.
  const isStated = parents.length > 0 && !inputs.some(({ type }) => type === "unknown")
  const merged = (part: Outputs, inputOf: (parent: Parent) => Outputs): Outputs => {
    const before: Outputs = isStated ? () => parents.flatMap((parent) => inputOf(parent)()) : anything
    let outputs: ReadonlyArray<Output> | undefined
    return () => (outputs ??= asLaterStep(before, part()))
  }
  const rest = merged(output.rest, (parent) => parent.rest)
  if (output.type !== "object") {
    const items = (output.items ?? []).map((item, i) =>
      merged(item, (parent) => (parent.type === "object" ? undefined : parent.items?.[i]) ?? parent.rest)
    )
    return { ...output, items, rest }
  }
  const fields = Array.from(output.fields, ([name, field]): [string, Outputs] => [
    name,
    // A field that the input covers only as a record key is optional, because no key of a record is required.
    merged(field, (parent) => (parent.type === "object" ? parent.fields.get(name) : undefined) ?? optional(parent.rest))
  ])
  return { ...output, fields: new Map(fields), rest }
}
