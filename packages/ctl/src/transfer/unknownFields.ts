/**
 * Keeps an import from losing data: a row of new input is refused if the schema would drop one of its fields, at any
 * depth. Exported rows need no check, because they are stored with all their fields.
 *
 * The tree decides most rows. Where it cannot, as in a union without a tag or with a schema of an unknown library,
 * the schema runs on a copy of the value, and the output is compared with the input. What a transform hides from
 * that comparison is found by lostBeforeTransform.ts.
 */
import {
  type AnyCollection,
  anything,
  copyOf,
  elementIn,
  fieldIn,
  isFields,
  isUnchecked,
  knownTreeOf,
  type SchemaNode,
  shown,
  shownPath,
  variantsOf
} from "@reefkv/database"
import { hasConvertedPart, isConverted } from "./convertedParts.ts"
import { BadInput } from "./FileRow.ts"
import { elementsOf, elementTypeOf, lostBeforeTransform, type Path } from "./lostBeforeTransform.ts"
import type { ImportOptions } from "./options.ts"

type Fields = Record<string, unknown>
type Variants = ReturnType<typeof variantsOf>

const sampleUuid = "01900000-0000-7000-8000-000000000000"

const refusal = (problem: string, path: Path): BadInput =>
  new BadInput(`${problem} ${shown(shownPath(path))}. Rename it, or add --ignore-unknown`)

const knownIn = (variants: Variants, name: string): SchemaNode | undefined =>
  fieldIn(variants, name) ?? (variants.some(({ isLoose }) => isLoose) ? anything : undefined)

/** Returns the first part of `given` that `output` lacks. Skips the input of transforms, which may rename fields. */
const lostIn = (node: SchemaNode, given: unknown, output: unknown, path: Path): Path | undefined => {
  if (isConverted(node)) return undefined
  if (isFields(given) && isFields(output)) {
    const variants = variantsOf(node, given)
    for (const [name, part] of Object.entries(given)) {
      if (part !== undefined && !Object.hasOwn(output, name)) return [...path, name]
      const lost = lostIn(fieldIn(variants, name) ?? anything, part, output[name], [...path, name])
      if (lost !== undefined) return lost
    }
  }
  const type = elementTypeOf(given)
  if (type === undefined || type !== elementTypeOf(output)) return undefined
  const kept = elementsOf(output)
  for (const [at, part] of elementsOf(given).entries()) {
    // A set or a map may have merged equal elements.
    if (at >= kept.length) return type === "array" ? [...path, at] : undefined
    const lost = lostIn(elementIn(node, type, at), part, kept[at], [...path, at])
    if (lost !== undefined) return lost
  }
  return undefined
}

export class UnknownFields {
  private readonly schema: AnyCollection["schema"]
  private readonly node: SchemaNode | undefined
  private readonly ignoreUnknown: boolean
  /** The fields of `--key-fields`. They are not lost, because the key holds them. */
  private readonly keyFields: ReadonlyArray<string>
  private readonly generated: { readonly field: string; readonly sample: unknown } | undefined
  private readonly path: Array<string | number> = []
  private isUndecided = false

  constructor(definition: AnyCollection, { ignoreUnknown, keyFields = [] }: ImportOptions) {
    const { generate, schema } = definition
    const field = generate && definition.keyFields?.at(-1)
    this.generated = field === undefined ? undefined : { field, sample: generate === "serial" ? 1 : sampleUuid }
    this.schema = schema
    this.node = isUnchecked(schema) ? anything : knownTreeOf(schema)
    this.ignoreUnknown = ignoreUnknown
    this.keyFields = keyFields
  }

  /**
   * Refuses a value with an unknown field. With `--ignore-unknown`, it deletes such fields instead, so that a strict
   * schema accepts the value. Returns a promise only if the schema has to run.
   */
  check(value: unknown): Promise<void> | undefined {
    this.path.length = 0
    this.isUndecided = this.node === undefined
    if (this.node !== undefined) this.visit(this.node, value)
    return this.isUndecided && !this.ignoreUnknown ? this.compare(value) : undefined
  }

  private visit(node: SchemaNode, value: unknown): void {
    if (typeof value !== "object" || value === null || node === anything) return
    // A preprocessing function may need the unknown fields, for example to rename them.
    if (this.ignoreUnknown && node.inputs.some(({ isPreprocessed }) => isPreprocessed)) return
    if (isFields(value)) this.visitFields(node, value)
    else this.visitElements(node, value)
  }

  private visitElements(node: SchemaNode, value: object): void {
    const type = elementTypeOf(value)
    if (type === undefined) return
    const elements = elementsOf(value)
    // Some libraries drop the elements beyond the end of a tuple.
    this.isUndecided ||= node.inputs.some((one) => one.items.length > 0 && one.items.length < elements.length)
    for (const [at, part] of elements.entries()) {
      if (typeof part !== "object") continue
      this.path.push(at)
      this.visit(elementIn(node, type, at), part)
      this.path.pop()
    }
  }

  private visitFields(node: SchemaNode, value: Fields): void {
    const variants = variantsOf(node, value)
    // Without a variant, the schema keeps the whole object or refuses it.
    if (variants.length === 0) return
    if (node.inputs.some(({ type }) => type === "unknown")) {
      this.isUndecided = true
      return
    }
    const names = Object.keys(value)
    for (const name of names) {
      const known = knownIn(variants, name)
      this.path.push(name)
      if (known !== undefined) this.visit(known, value[name])
      else if (this.ignoreUnknown || this.isKey(this.path)) delete value[name]
      else if (value[name] !== undefined) {
        const isOfOther = node.inputs.some((one) => one.type === "object" && one.fields.has(name))
        throw refusal(isOfOther ? "this variant of the union has no field" : "the schema has no field", this.path)
      }
      this.path.pop()
    }
    // Even a record drops a field named `__proto__`.
    this.isUndecided ||= variants.length > 1 || names.includes("__proto__")
    if (variants.length > 1 && !this.ignoreUnknown && !node.inputs.some(({ isSide }) => isSide))
      this.checkOneVariant(variants, names)
  }

  /** Refuses a mix of the fields of several variants. */
  private checkOneVariant(variants: Variants, names: ReadonlyArray<string>): void {
    const [fewest = []] = variants
      .map((one) => names.filter((name) => !knownIn([one], name) && !this.isKey([...this.path, name])))
      .sort((a, b) => a.length - b.length)
    if (fewest[0] !== undefined) throw refusal("this variant of the union has no field", [...this.path, fewest[0]])
  }

  private isKey([name, inner]: Path): boolean {
    return inner === undefined && this.keyFields.includes(String(name))
  }

  /** True if the path is that of the id which `compare` has added. */
  private isSample(value: unknown, [name, inner]: Path): boolean {
    const field = this.generated?.field
    return inner === undefined && field === name && field !== undefined && isFields(value) && value[field] === undefined
  }

  private async compare(value: unknown): Promise<void> {
    const input = copyOf(value)
    // The schema may require an id that the write generates later.
    if (this.generated !== undefined && isFields(input)) input[this.generated.field] ??= this.generated.sample
    const result = await this.schema["~standard"].validate(copyOf(input))
    // The write reports an invalid value.
    if (result.issues !== undefined) return
    const given = isFields(value)
      ? Object.fromEntries(Object.entries(value).filter(([name]) => !this.isKey([name])))
      : value
    const lost = lostIn(this.node ?? anything, given, result.value, [])
    if (lost !== undefined) throw refusal("the schema would drop", lost)
    if (this.node === undefined || !hasConvertedPart(this.node)) return
    for await (const path of lostBeforeTransform(this.node, input, [])) {
      if (!this.isKey(path) && !this.isSample(value, path)) throw refusal("the schema would drop", path)
    }
  }
}
