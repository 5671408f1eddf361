/** A random schema of a row, and random inputs for it. */
import type { Program } from "../side/Program.ts"
import { absent, badValues, indexPaths, inputsOf, validInputOf } from "./fields.ts"
import type { Library } from "./libraries.ts"

/** The item for the program's number. Consecutive programs take the items in turn, so a complete run has them all. */
export const inTurn = <Item>(program: Program, items: ReadonlyArray<Item>): Item => items[program.number % items.length]

export const indexPathOf = (kind: string): string | null => (kind in indexPaths ? indexPaths[kind] : kind)

export class Model {
  /** `kinds` has the kind of each field by its name, and `object` is the kind of the whole schema. */
  constructor(
    private readonly program: Program,
    readonly library: Library,
    readonly object: string,
    readonly kinds: Readonly<Record<string, string>>
  ) {
    program.traits.add(`object ${object}`)
    for (const kind of Object.values(kinds)) program.traits.add(`field ${kind}`)
  }

  /** Rows have an `id`, a `name`, a `team`, and further fields that are named after their kinds. */
  static of(program: Program, library: Library, further: ReadonlyArray<string>): Model {
    const object = program.number === 0 ? "plain" : inTurn(program, Object.keys(library.objects))
    const kinds = { id: "number", name: "string", team: "number" }
    return new Model(program, library, object, { ...kinds, ...Object.fromEntries(further.map((kind) => [kind, kind])) })
  }

  static random(program: Program, library: Library): Model {
    const all = Object.keys(library.fields)
    const further = [inTurn(program, all), ...program.rng.shuffle(all).slice(0, program.rng.below(4))]
    return Model.of(program, library, program.number === 0 ? ["defaulted", "tags"] : further)
  }

  with(kinds: Readonly<Record<string, string>>): Model {
    return new Model(this.program, this.library, this.object, kinds)
  }

  schema() {
    const shape = Object.entries(this.kinds).map(([name, kind]) => [name, this.library.fields[kind]])
    return this.library.objects[this.object](Object.fromEntries(shape))
  }

  /** The fields other than `id`, `name` and `team`. */
  get further(): ReadonlyArray<string> {
    return Object.keys(this.kinds).filter((name) => name in inputsOf)
  }

  /** An input for a whole row. It may have fields that the schema does not declare, or a bad value. */
  input(id: number) {
    const row = { id, ...this.inputs(Object.keys(this.kinds).filter((name) => name !== "id")), ...this.undeclared() }
    // Most rows have their own name, so that a unique index refuses only some writes.
    const suffix = this.program.number === 0 ? this.program.rng.u32() : id
    for (const name of ["name", "title"]) if (name in row && !this.program.mistake(0.15)) row[name] += suffix
    return this.spoiled(row)
  }

  /** An input that every schema of this model accepts. */
  validInput(id: number) {
    const fields = Object.entries(this.kinds).map(([name, kind]) => [name, validInputOf(kind)])
    return { ...Object.fromEntries(fields), id }
  }

  /** Some fields, as for a patch. */
  fields() {
    const names = this.program.rng.shuffle(["team", ...this.further]).slice(0, 2)
    return this.spoiled({ ...this.inputs(names), ...this.undeclared(0.1) })
  }

  undeclared(probability = 0.25) {
    const { rng } = this.program
    const all = { note: rng.pick(["n1", "n2", "n1", undefined]), extra: rng.pick([5, { deep: [1] }, { deep: [2] }]) }
    return this.program.number === 0 ? {} : this.program.some(all, probability)
  }

  private inputs(names: ReadonlyArray<string>) {
    const { rng } = this.program
    const inputOf = (name: string) => (name === "team" ? rng.below(3) : rng.pick(inputsOf[this.kinds[name]]()))
    return Object.fromEntries(names.map((name) => [name, inputOf(name)]).filter(([, value]) => value !== absent))
  }

  private spoiled(fields) {
    if (!this.program.mistake(0.07)) return fields
    const name = this.program.rng.pick([...Object.keys(this.kinds), "note"])
    const bad = this.program.rng.pick(badValues())
    if (bad === absent) delete fields[name]
    else fields[name] = bad
    return fields
  }
}
