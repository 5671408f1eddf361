/** Chooses between the base and the schema's output for each part of a written value. */

import { isEqual } from "../compare.ts"
import { childrenOf, hasParts, isContainer, objectsIn, partAt, partsOf, printOf, withElements } from "../leaves.ts"
import { matchOutputs } from "../matchElements.ts"
import { anything, isForeign, isMade, variantsOf } from "../Outline.ts"
import type { Pair } from "../Pair.ts"
import type { Path } from "../validated.ts"
import { isFields } from "../withDefaults.ts"

/** Tells a field that a function of a whole object computes from others, and that must follow them, from one that it converts. */
export interface Evidence {
  /** What the schema makes of the base. A computed field is the same there as in the base. */
  readonly again: unknown
  /** The base has lost some input, so `again` was made with that of the write. Then it cannot show what is independent of the change. */
  readonly hasNewInput: boolean
  /** A second output for the written value. It differs where the schema uses chance, as a salted hash does. */
  readonly second: unknown
  /** The output for other values of the parts that equal the base. It differs in what is computed from them. */
  readonly shifted: unknown
  /** The names of the random fields that the schema cannot make without their own input. */
  readonly converted: Set<unknown>
}

interface Rules {
  readonly fresh: ReadonlyArray<unknown>
  readonly isOpaque: boolean
  /** True of an output that replaces even a part that equals the base. */
  readonly isRenewed: (output: unknown) => boolean
}

interface MergeNode extends Pick<Evidence, "again" | "second" | "shifted"> {
  readonly path: Path
  /** Undefined for a field that is no input of the schema. */
  readonly pair: Pair | undefined
  readonly given: unknown
  readonly stored: unknown
  readonly output: unknown
  /** What a function around the part has got. It has "consumed" a changed field if its output lacks that field's value. */
  readonly around: "nothing" | "unchanged" | "changed" | "consumed"
}

/** An object that a function has got, with its merged value and the names of the fields that have kept parts. */
export type Mixed = MergeNode & { readonly pair: Pair; readonly merged: unknown; readonly names: ReadonlySet<unknown> }

/** Whether the value has each field that its schema declares, so that no input can be lost. */
const isComplete = ({ given, outline, parts }: Pair): boolean =>
  (isFields(given) ? variantsOf(outline, given) : []).every(({ fields }) =>
    [...fields.keys()].every((name) => partAt(given, name) !== undefined)
  ) && [...parts.values()].every(isComplete)

export class Merge {
  readonly mixed: Array<Mixed> = []
  readonly value: unknown
  /** The parts that stay against the schema. If there is none, the whole value is new input. */
  readonly kept: Array<Path> = []
  /** The fields of the input that equal the base, and were taken for computed although their output is random. */
  readonly random: Array<Path> = []
  /** A part that depends on the change, and may depend on a kept part too. */
  unclear: Path | undefined
  private readonly rules: Rules
  private readonly hasAllInput: boolean
  private readonly evidence: Evidence | undefined
  /** The part of `again` for each object of the base, wherever the program has moved it. */
  private readonly agains = new Map<string, unknown>()

  /** Without evidence, each part that equals the base stays. */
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
    // The output is that of a sample.
    if (pair !== undefined && isForeign(pair.outline, given) && !isMade(pair.outline)) return output
    const merged = pair && this.parts({ ...node, around: this.around(node, pair) }, pair)
    if (merged !== undefined) return merged
    const isUnchanged = isEqual(given, stored)
    const isLeftOut = given === undefined && this.evidence !== undefined && node.around !== "nothing"
    if (!isUnchanged && !isLeftOut) return output
    // With another type, the stored part is from before a change of the schema.
    if (typeof output !== typeof stored || this.follows(node)) {
      const isShifted = node.shifted !== undefined && !isEqual(output, node.shifted)
      if (isShifted && isEqual(output, node.second) && !isEqual(output, stored)) this.unclear ??= path
      return output
    }
    if (isUnchanged) this.kept.push(path)
    return stored
  }

  /** Whether a part that the program has left alone is computed from one that it has changed. */
  private follows({ again, around, given, output, pair, path, second, shifted, stored }: MergeNode): boolean {
    if (this.evidence === undefined || around === "nothing") return false
    if (isEqual(again, stored) || isEqual(output, stored)) return true
    if (around === "unchanged") return false
    const { converted, hasNewInput } = this.evidence
    if (!isEqual(output, second)) {
      if (around !== "consumed" || (pair && isMade(pair.outline))) return false
      if (pair === undefined || given === undefined) return true
      this.random.push(path)
      if (hasNewInput && converted.has(path.at(-1))) this.unclear ??= path
      return !converted.has(path.at(-1))
    }
    // The output for a lost input can equal that for the new one, as with `euros ?? 0`.
    const isComputed = pair === undefined || (!isMade(pair.outline) && isEqual(output, shifted))
    const mayBeLost = around === "consumed" && isComputed && !hasNewInput && isEqual(output, again)
    if (!mayBeLost && isEqual(output, again) && (!hasNewInput || (pair && isMade(pair.outline)))) return false
    this.unclear ??= path
    if (mayBeLost) return this.hasAllInput
    // A field of the input may be converted and not computed. So without evidence it counts as kept, and the write is refused.
    return pair === undefined || given === undefined || (again !== undefined && !isEqual(output, again))
  }

  private around({ around, given, output, path, second, stored }: MergeNode, pair: Pair): MergeNode["around"] {
    const { fresh, isOpaque } = this.rules
    if (around === "consumed" || (around === "nothing" && !isOpaque && !isMade(pair.outline))) return around
    if (isEqual(given, stored) && (path.length > 0 || fresh.length === 0))
      return around === "nothing" ? "unchanged" : around
    return this.consumes(pair, output, second) ? "consumed" : "changed"
  }

  /** Whether the function removes a changed field, or replaces it by the stored or by a random value. */
  private consumes({ base, given, parts }: Pair, output: unknown, second: unknown): boolean {
    const { isOpaque } = this.rules
    return Object.entries(isFields(given) ? given : {}).some(([name, part]) => {
      const [inner, made, stored] = [parts.get(name), partAt(output, name), partAt(base.stored, name)]
      if (part === undefined || (inner === undefined && !isOpaque) || isEqual(part, stored)) return false
      if (made === undefined) return true
      if (isOpaque || inner === undefined || isMade(inner.outline)) return false
      if (hasParts(part)) return this.consumes(inner, made, partAt(second, name))
      return isEqual(made, stored) || !isEqual(made, partAt(second, name))
    })
  }

  /** Undefined if the parts of the output do not correspond to those of the input. */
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
    if (isMade(pair.outline)) this.mixed.push({ ...node, pair, merged, names })
    return merged
  }

  private elements(node: MergeNode, pair: Pair): unknown {
    const { again, around, given, output, path, second, shifted, stored } = node
    const [inputs, outputs] = [partsOf(given), partsOf(output)]
    const isRenewed = [...objectsIn(output)].some((one) => partsOf(one).some(this.rules.isRenewed))
    if (!isContainer(output) || (around === "unchanged" && !isRenewed)) return undefined
    const matches = around === "nothing" ? undefined : matchOutputs(outputs, inputs)
    if (inputs.length === outputs.length || matches?.every((match) => match?.isCertain) === true) {
      // Other values can give another order.
      const others = { again: partsOf(again), second: partsOf(second), shifted: isMade(pair.outline) ? [] : shifted }
      const lists = { ...node, ...others, output: outputs }
      const elements = outputs.map((_, i) => {
        const { unclear } = this
        const merged = this.part(lists, i, matches?.[i]?.index ?? i)
        // The schema may have moved an element that cannot be recognised, so its output must not count as new input.
        if (this.unclear !== unclear && matches?.[i]?.isCertain === false) this.kept.push(path)
        return merged
      })
      return withElements(output, elements)
    }
    const isNew = [...pair.parts.values()].every(({ base }) => base.stored === undefined)
    if (isNew || isEqual(given, stored) || isEqual(again, stored)) return undefined
    // The schema adds or removes elements, so the kept ones cannot be found in its output.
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
