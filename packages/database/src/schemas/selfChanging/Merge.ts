/**
 * Merges a written value part by part. For each part it chooses between the stored value, called the base, and the
 * schema's output.
 */

import { isEqual } from "../compare.ts"
import { childrenOf, hasParts, isContainer, objectsIn, partAt, partsOf, printOf, withElements } from "../leaves.ts"
import { matchOutputs } from "../matchElements.ts"
import { anything, hasTransform, isForeign, variantsOf } from "../Outline.ts"
import type { Pair } from "../Pair.ts"
import type { Path } from "../validated.ts"
import { isFields } from "../withDefaults.ts"

/**
 * The results of extra runs of the schema. They distinguish two kinds of fields below a transform of a whole object. A
 * computed field is derived from other fields, and must be updated when they change. A converted field is derived from
 * its own input, and must not be converted twice.
 */
export interface Evidence {
  /** The schema's output for the base. A computed field has the same value there as in the base. */
  readonly again: unknown
  /**
   * True if the base lacks some input that the schema requires, so that `again` was produced with that input from the
   * write. `again` then cannot show which fields are independent of the change.
   */
  readonly hasNewInput: boolean
  /**
   * A second output for the written value. It differs from the first output where the schema is random, as with a
   * salted hash.
   */
  readonly second: unknown
  /**
   * The output after the parts that equal the base were given different values. It differs in the fields that are
   * computed from those parts.
   */
  readonly shifted: unknown
  /** The names of the fields with random output that the schema cannot produce without their own input. */
  readonly converted: Set<unknown>
}

interface Rules {
  readonly fresh: ReadonlyArray<unknown>
  readonly isOpaque: boolean
  /** Returns true for an output that must replace even a part that equals the base, such as the current time. */
  readonly isRenewed: (output: unknown) => boolean
}

interface MergeNode extends Pick<Evidence, "again" | "second" | "shifted"> {
  readonly path: Path
  /** The input part with its base. Undefined for a field that is not an input of the schema. */
  readonly pair: Pair | undefined
  readonly given: unknown
  readonly stored: unknown
  readonly output: unknown
  /**
   * What an enclosing transform has received. "nothing" means that there is no such transform. Otherwise its input was
   * "unchanged" or "changed". "consumed" means that a field was changed, and that the transform's output lacks that
   * field's value.
   */
  readonly around: "nothing" | "unchanged" | "changed" | "consumed"
}

/**
 * An object that a transform receives as a whole. `merged` is its merged value, and `names` are its fields that contain
 * kept parts.
 */
export type Mixed = MergeNode & { readonly pair: Pair; readonly merged: unknown; readonly names: ReadonlySet<unknown> }

/**
 * Returns whether the value has each field that its schema declares, so that none of the original input can be missing.
 */
const isComplete = ({ given, outline, parts }: Pair): boolean =>
  (isFields(given) ? variantsOf(outline, given) : []).every(({ fields }) =>
    [...fields.keys()].every((name) => partAt(given, name) !== undefined)
  ) && [...parts.values()].every(isComplete)

export class Merge {
  readonly mixed: Array<Mixed> = []
  readonly value: unknown
  /**
   * The paths of the parts that keep their stored value although the schema would change them. If there are none, the
   * whole value is treated as new input.
   */
  readonly kept: Array<Path> = []
  /** The input fields that equal the base, and were treated as computed although their output is random. */
  readonly random: Array<Path> = []
  /**
   * The path of a part whose correct value cannot be determined, because it depends on the change, and may depend on a
   * kept part too.
   */
  unclear: Path | undefined
  private readonly rules: Rules
  private readonly hasAllInput: boolean
  private readonly evidence: Evidence | undefined
  /** The part of `again` for each object of the base, wherever the program has moved it. */
  private readonly agains = new Map<string, unknown>()

  /** Performs the merge. Without `evidence`, each part that equals the base is kept. */
  constructor(pair: Pair, output: unknown, rules: Rules, evidence?: Evidence) {
    this.rules = rules
    this.evidence = evidence
    this.hasAllInput = evidence !== undefined && !rules.isOpaque && isComplete(pair)
    const { again, second, shifted } = evidence ?? {}
    const [given, stored] = [pair.given, pair.base.stored]
    if (again !== undefined) this.noteAgain(stored, again)
    this.value = this.merge({ path: [], pair, given, stored, output, again, second, shifted, around: "nothing" })
  }

  private noteAgain(stored: unknown, again: unknown): void {
    this.agains.set(printOf(stored), again)
    const parts = again instanceof Set ? [...again] : again
    for (const [key, part] of childrenOf(anything, stored)) if (hasParts(part)) this.noteAgain(part, partAt(parts, key))
  }

  private merge(node: MergeNode): unknown {
    const { given, output, pair, path, stored } = node
    if (this.rules.fresh.includes(path[0]) || isEqual(output, given) || this.rules.isRenewed(output)) return output
    // For a value that the schema does not know, the output comes from a sample, and the caller restores the real value
    // later.
    if (pair !== undefined && isForeign(pair.outline, given) && !hasTransform(pair.outline)) return output
    const merged = pair && this.parts({ ...node, around: this.around(node, pair) }, pair)
    if (merged !== undefined) return merged
    const isUnchanged = isEqual(given, stored)
    const isLeftOut = given === undefined && this.evidence !== undefined && node.around !== "nothing"
    if (!isUnchanged && !isLeftOut) return output
    // Take the output if the part is computed from a changed part. Also take it if its type differs from the stored
    // part, which then predates a change of the schema.
    if (typeof output !== typeof stored || this.follows(node)) {
      const isShifted = node.shifted !== undefined && !isEqual(output, node.shifted)
      if (isShifted && isEqual(output, node.second) && !isEqual(output, stored)) this.unclear ??= path
      return output
    }
    if (isUnchanged) this.kept.push(path)
    return stored
  }

  /** Returns whether a part that the program has not changed is computed from a part that the program has changed. */
  private follows({ again, around, given, output, pair, path, second, shifted, stored }: MergeNode): boolean {
    if (this.evidence === undefined || around === "nothing") return false
    if (isEqual(again, stored) || isEqual(output, stored)) return true
    if (around === "unchanged") return false
    const { converted, hasNewInput } = this.evidence
    if (!isEqual(output, second)) {
      if (around !== "consumed" || (pair && hasTransform(pair.outline))) return false
      if (pair === undefined || given === undefined) return true
      this.random.push(path)
      if (hasNewInput && converted.has(path.at(-1))) this.unclear ??= path
      return !converted.has(path.at(-1))
    }
    // The original input of a stored field may be lost. The output without that input can equal the output for the new
    // input, as with `euros ?? 0`.
    const isComputed = pair === undefined || (!hasTransform(pair.outline) && isEqual(output, shifted))
    const mayBeLost = around === "consumed" && isComputed && !hasNewInput && isEqual(output, again)
    if (!mayBeLost && isEqual(output, again) && (!hasNewInput || (pair && hasTransform(pair.outline)))) return false
    this.unclear ??= path
    if (mayBeLost) return this.hasAllInput
    // An input field may be converted rather than computed. So unless the evidence shows otherwise, it counts as kept,
    // and the write is refused.
    return pair === undefined || given === undefined || (again !== undefined && !isEqual(output, again))
  }

  private around({ around, given, output, path, second, stored }: MergeNode, pair: Pair): MergeNode["around"] {
    const { fresh, isOpaque } = this.rules
    if (around === "consumed" || (around === "nothing" && !isOpaque && !hasTransform(pair.outline))) return around
    if (isEqual(given, stored) && (path.length > 0 || fresh.length === 0))
      return around === "nothing" ? "unchanged" : around
    return this.consumes(pair, output, second) ? "consumed" : "changed"
  }

  /** Returns whether the transform removes a changed field, or replaces it by the stored value or by a random value. */
  private consumes({ base, given, parts }: Pair, output: unknown, second: unknown): boolean {
    const { isOpaque } = this.rules
    return Object.entries(isFields(given) ? given : {}).some(([name, part]) => {
      const [inner, made, stored] = [parts.get(name), partAt(output, name), partAt(base.stored, name)]
      if (part === undefined || (inner === undefined && !isOpaque) || isEqual(part, stored)) return false
      if (made === undefined) return true
      if (isOpaque || inner === undefined || hasTransform(inner.outline)) return false
      if (hasParts(part)) return this.consumes(inner, made, partAt(second, name))
      return isEqual(made, stored) || !isEqual(made, partAt(second, name))
    })
  }

  /**
   * Merges an object or a container part by part. Returns undefined if the parts of the output do not correspond to the
   * parts of the input.
   */
  private parts(node: MergeNode, pair: Pair): unknown {
    const { given, output, stored } = node
    const hasKeys = (isFields(given) && isFields(output)) || (given instanceof Map && output instanceof Map)
    if (!hasKeys) return isContainer(given) && isContainer(output) ? this.elements(node, pair) : undefined
    const entries = new Map(childrenOf(anything, output).map(([key, part]) => [key, part]))
    if (isEqual(given, stored) && [...pair.parts.keys()].some((key) => !entries.has(key))) return undefined
    const start = this.kept.length
    for (const key of entries.keys()) entries.set(key, this.part(node, key, key))
    const merged = output instanceof Map ? entries : Object.fromEntries(entries)
    const names = new Set(this.kept.slice(start).map((path) => path[node.path.length]))
    if (hasTransform(pair.outline)) this.mixed.push({ ...node, pair, merged, names })
    return merged
  }

  private elements(node: MergeNode, pair: Pair): unknown {
    const { again, around, given, output, path, second, shifted, stored } = node
    const [inputs, outputs] = [partsOf(given), partsOf(output)]
    const isRenewed = [...objectsIn(output)].some((one) => partsOf(one).some(this.rules.isRenewed))
    if (!isContainer(output) || (around === "unchanged" && !isRenewed)) return undefined
    const matches = around === "nothing" ? undefined : matchOutputs(outputs, inputs)
    if (inputs.length === outputs.length || matches?.every((match) => match?.isCertain) === true) {
      // Ignore `shifted` if the array itself is transformed, because different values can give a different order.
      const others = {
        again: partsOf(again),
        second: partsOf(second),
        shifted: hasTransform(pair.outline) ? [] : shifted
      }
      const lists = { ...node, ...others, output: outputs }
      const elements = outputs.map((_, i) => {
        const { unclear } = this
        const merged = this.part(lists, i, matches?.[i]?.index ?? i)
        // Mark the array as kept, so that its output does not count as new input. The schema may have moved an element
        // that cannot be matched.
        if (this.unclear !== unclear && matches?.[i]?.isCertain === false) this.kept.push(path)
        return merged
      })
      return withElements(output, elements)
    }
    const isNew = [...pair.parts.values()].every(({ base }) => base.stored === undefined)
    if (isNew || isEqual(given, stored) || isEqual(again, stored)) return undefined
    // The schema adds or removes elements, so the unchanged elements cannot be located in its output.
    this.unclear ??= path
    this.kept.push(path)
    return output
  }

  private part(parent: MergeNode, key: unknown, givenKey: unknown): unknown {
    const pair = parent.pair?.parts.get(givenKey)
    const stored = pair === undefined ? partAt(parent.stored, key) : pair.base.stored
    return this.merge({
      path: [...parent.path, givenKey],
      pair,
      given: pair === undefined ? partAt(parent.given, key) : pair.given,
      stored,
      output: partAt(parent.output, key),
      again:
        this.evidence && hasParts(stored)
          ? this.agains.get(printOf(stored))
          : partAt(parent.again, pair?.storedKey ?? key),
      second: partAt(parent.second, key),
      shifted: partAt(parent.shifted, key),
      around: parent.around
    })
  }
}
