/**
 * Validates and copies a user's value before it is encoded as CBOR. The CBOR library would silently drop or change some
 * parts, and overflow the stack on a cycle. The library therefore receives a copy that contains only types which it
 * preserves. Anything else is refused with an error that names its path.
 */
import * as cbor from "cbor-x/decode"
import { shownPath } from "./shown.ts"

export interface Limits {
  /** The maximum nesting depth of objects, arrays, maps, sets and errors. */
  readonly depthMax: number
  readonly bytesMax: number
}

/**
 * The limits for a new value. The depth is limited because the CBOR library overflows Node's stack at fewer than 1,000
 * nested sets. The size limit is the same as in TiKV's clients.
 */
export const valueLimits: Limits = { depthMax: 256, bytesMax: 6 * 2 ** 20 }

/** Relaxed limits, for a value that has already been stored. */
export const noLimits: Limits = { depthMax: Number.POSITIVE_INFINITY, bytesMax: valueLimits.bytesMax * 2 }

/**
 * The maximum size of a bigint. The CBOR library takes quadratic time to encode one, and Bun does not support bigints
 * above 2^20 bits.
 */
const bigintBitsMax = 2 ** 18

/**
 * The smallest part whose copy is cached for later occurrences. Copying a smaller part again costs less than caching
 * it.
 */
export const sharedBytesMin = 16
/**
 * Copies of parts are cached only once the value has reached this size. Most values are smaller, and so need no cache.
 */
export const untrackedBytesMax = 4_096

/** The cached copy of a part. `height` is the part's nesting depth. */
interface Copied {
  readonly copy: unknown
  readonly bytes: number
  readonly height: number
}

/** The CBOR tags that the copy uses. See values.ts. */
export const tags = { object: 27, buffer: 64, arrayBuffer: 55_799 }

// The library exports `Tag`, but its type declarations omit it, hence the cast. Destructuring is avoided because it
// would keep all of the library's exports in the bundle.
const Tag = (cbor as typeof import("cbor-x")).Tag

/** The error for a value that cannot be stored. Its message begins with the path of the offending part. */
export class Unstorable extends Error {}

export const tooLarge = ({ bytesMax }: Limits): string =>
  `the value takes more than the limit of ${bytesMax} bytes. Divide it into several rows`

const typedArrays = new Map<string, new (buffer: ArrayBufferLike, offset: number, length: number) => object>(
  [
    Uint8Array,
    Uint8ClampedArray,
    Uint16Array,
    Uint32Array,
    BigUint64Array,
    Int8Array,
    Int16Array,
    Int32Array,
    BigInt64Array,
    Float32Array,
    Float64Array
  ].map((one) => [one.name, one])
)

/**
 * Returns the built-in type of an object, such as "Map". Unlike `instanceof`, this works for values from another realm,
 * such as a test in jest.
 */
export const kindOf = (value: object): string => Object.prototype.toString.call(value).slice(8, -1)

export class Copier {
  hasNegativeZero = false
  private readonly limits: Limits
  private readonly path: Array<unknown> = []
  /** The objects on the path. */
  private readonly parents: Array<object> = []
  /**
   * A lower bound on the encoded size so far. It is tracked because a small value that repeats the same part many times
   * can encode to terabytes.
   */
  private bytes = 0
  /**
   * The copies of the parts seen so far. A repeated part counts towards the size again, but reuses its copy, so the
   * work is bounded by the value's size in memory.
   */
  private copied: Map<object, Copied> | undefined
  /** The greatest nesting depth reached so far within the current object. */
  private deepest = 0

  constructor(limits = valueLimits) {
    this.limits = limits
  }

  copy(value: unknown): unknown {
    this.bytes += 1
    switch (typeof value) {
      case "string":
        this.bytes += value.length
        return value.isWellFormed() ? value : this.refuse("the string has a lone surrogate; toWellFormed() replaces it")
      case "number":
        if (Object.is(value, -0)) this.hasNegativeZero = true
        // CBOR encodes fractions and large integers as 8-byte doubles.
        if (!Number.isInteger(value) || Math.abs(value) > 2 ** 32) this.bytes += 8
        return value
      case "bigint":
        this.bytes += 8
        if (BigInt.asIntN(64, value) === value) return value
        if (BigInt.asIntN(bigintBitsMax, value) !== value) this.refuse(`the bigint has more than ${bigintBitsMax} bits`)
        this.bytes += Math.max(0, Math.floor(value.toString(16).length / 2) - 9)
        return value
      case "function":
      case "symbol":
        return this.refuse(`a ${typeof value} cannot be stored`)
      case "object":
        return value === null ? null : this.shared(value)
      default:
        return value
    }
  }

  private refuse(problem: string, path = this.path): never {
    throw new Unstorable(path.length === 0 ? problem : `${shownPath(path)}: ${problem}`)
  }

  private part(name: unknown, value: unknown): unknown {
    if (this.bytes > this.limits.bytesMax) this.refuse(tooLarge(this.limits), [])
    this.path.push(name)
    const copy = this.copy(value)
    this.path.pop()
    return copy
  }

  private shared(value: object): unknown {
    const { bytes, deepest } = this
    const depth = this.parents.length
    const known = this.copied?.get(value)
    if (known !== undefined && depth + known.height <= this.limits.depthMax) {
      this.bytes += known.bytes
      this.deepest = Math.max(deepest, depth + known.height)
      return known.copy
    }
    this.deepest = depth
    const copy = this.object(value)
    if (this.bytes >= untrackedBytesMax && this.bytes - bytes >= sharedBytesMin) {
      this.copied ??= new Map()
      this.copied.set(value, { copy, bytes: this.bytes - bytes, height: this.deepest - depth })
    }
    this.deepest = Math.max(deepest, this.deepest)
    return copy
  }

  private object(value: object): unknown {
    const { limits, parents } = this
    if (parents.includes(value)) {
      const first = shownPath(this.path.slice(0, parents.indexOf(value)))
      this.refuse(`a cycle cannot be stored, and this is ${first === "" ? "the whole value" : first} again`)
    }
    for (const symbol of Object.getOwnPropertySymbols(value)) {
      if (isEnumerable(value, symbol))
        this.refuse(`the property ${String(symbol)} would be lost; names must be strings`)
    }
    const prototype: object | null = Object.getPrototypeOf(value)
    const isLiteral = prototype === Object.prototype
    if (!isLiteral && prototype !== Array.prototype && hasPrivateFields(prototype)) this.refuseClass(value)
    const kind = isLiteral ? "Object" : value instanceof Error ? "Error" : kindOf(value)
    const leaf = isLiteral ? undefined : this.leaf(value, kind)
    if (leaf !== undefined) return leaf
    if (parents.length === limits.depthMax) this.refuse(`values can be nested ${limits.depthMax} levels deep at most`)
    this.deepest = parents.push(value)
    const copy = isLiteral ? this.properties(value) : this.container(value, kind)
    parents.pop()
    return copy
  }

  /** Copies a typed array, ArrayBuffer, Date or RegExp. Returns undefined for any other type. */
  private leaf(value: object, kind: string): unknown {
    const TypedArray = typedArrays.get(kind)
    if (TypedArray !== undefined) {
      const { buffer, byteLength, byteOffset, length } = value as Uint8Array
      this.bytes += byteLength
      const view = new TypedArray(buffer, byteOffset, length)
      return Buffer.isBuffer(value) ? new Tag(view, tags.buffer) : view
    }
    if (kind !== "ArrayBuffer" && kind !== "Date" && kind !== "RegExp") return undefined
    this.refuseProperties(value, kind)
    if (kind === "ArrayBuffer") {
      const view = new Uint8Array(value as ArrayBuffer)
      this.bytes += view.length
      return new Tag(view, tags.arrayBuffer)
    }
    if (kind === "RegExp") {
      const { flags, lastIndex, source } = value as RegExp
      if (lastIndex !== 0) this.refuse("the lastIndex of a RegExp would be lost")
      return new RegExp(this.copy(source) as string, flags)
    }
    const ms = (value as Date).getTime()
    // CBOR stores a date as seconds in a double, which preserves milliseconds only up to about the year 140,000.
    if (!Object.is(Math.round((ms / 1_000) * 1_000), ms)) this.refuse("the milliseconds of so far a date would be lost")
    return new Date(ms)
  }

  private container(value: object, kind: string): unknown {
    if (Array.isArray(value)) return this.elements(value)
    if (kind === "Error") return this.error(value as Error)
    if (kind === "Map") {
      this.refuseProperties(value, kind)
      const copy = new Map<unknown, unknown>()
      for (const [key, part] of value as Map<unknown, unknown>) copy.set(this.part(key, key), this.part(key, part))
      return copy
    }
    if (kind === "Set") {
      this.refuseProperties(value, kind)
      const copy = new Set<unknown>()
      for (const part of value as Set<unknown>) copy.add(this.part(copy.size, part))
      return copy
    }
    // An instance of a class is stored as its own properties. Refuse an instance that has no properties or is iterable,
    // because it keeps its state elsewhere.
    const isEmpty = Object.keys(value).length === 0 && (classOf(value) ?? "Object") !== "Object"
    const isIterable = Symbol.iterator in value || Symbol.asyncIterator in value
    if (isEmpty || isIterable || kind !== "Object") this.refuseClass(value)
    for (const name of inheritedProperties(Object.getPrototypeOf(value))) {
      if (!Object.hasOwn(value, name))
        this.refuse(`the inherited property ${name} would be lost, because a read returns a plain object`)
    }
    return this.properties(value)
  }

  private properties(value: object): Record<string, unknown> {
    const copy: Record<string, unknown> = {}
    for (const name of Object.keys(value)) {
      if (name === "__proto__") this.refuse("a property must not be named __proto__; a Map can have this key")
      this.part(name, name)
      copy[name] = this.part(name, Reflect.get(value, name))
    }
    return copy
  }

  private elements(array: ReadonlyArray<unknown>): Array<unknown> {
    const copy: Array<unknown> = []
    for (let i = 0; i < array.length; i++) {
      if (!(i in array)) this.refuse(`the array has a hole at ${i}; undefined and null can be stored`)
      copy.push(this.part(i, array[i]))
    }
    this.refuseProperties(array, "array", array.length)
    return copy
  }

  private error(error: Error): unknown {
    const hidden = ["stack", "cause", "errors", "code"].filter((name) => name in error && !isEnumerable(error, name))
    const content = [
      this.part("name", error.name),
      this.part("message", error.message),
      this.properties(Object.fromEntries(hidden.map((name) => [name, Reflect.get(error, name)]))),
      this.properties(error)
    ]
    return new Tag(content, tags.object)
  }

  private refuseProperties(value: object, kind: string, elements = 0): void {
    const name = Object.keys(value)[elements]
    if (name !== undefined) this.refuse(`the property ${name} of the ${kind} would be lost`)
  }

  private refuseClass(value: object): never {
    const name = classOf(value) || kindOf(value)
    return this.refuse(`the content of a ${name} would be lost; store a string or a plain object instead`)
  }
}

const isEnumerable = (value: object, name: PropertyKey): boolean =>
  Object.prototype.propertyIsEnumerable.call(value, name)

const classOf = (value: object): string | undefined => Object.getPrototypeOf(value)?.constructor?.name

const inherited = new WeakMap<object, ReadonlyArray<string>>()

/**
 * The getters and the enumerable data of a prototype and its bases. The type of an instance promises them, and a plain
 * object would give undefined without an error. A name with `~` is a library's internal mark, as in Effect's classes.
 */
const inheritedProperties = (prototype: object | null): ReadonlyArray<string> => {
  if (prototype === null) return []
  let names = inherited.get(prototype)
  if (names === undefined) {
    const own = Object.entries(Object.getOwnPropertyDescriptors(prototype))
      .filter(([name, { enumerable, get, value }]) =>
        get ? name !== "__proto__" && !name.startsWith("~") : enumerable && typeof value !== "function"
      )
      .map(([name]) => name)
    names = [...own, ...inheritedProperties(Object.getPrototypeOf(prototype))]
    inherited.set(prototype, names)
  }
  return names
}

const privateFields = new WeakMap<object, boolean>()

/**
 * True if the class or a base class has private fields (`#name`). They can be detected only in the class's source text.
 */
const hasPrivateFields = (prototype: object | null): boolean => {
  if (prototype === null) return false
  let has = privateFields.get(prototype)
  if (has === undefined) {
    const made: unknown = prototype.constructor
    const source = typeof made === "function" ? Function.prototype.toString.call(made) : ""
    // Match `this.#name` unless a parenthesis follows, because a private method holds no state.
    has = /\bthis\.#[\w$]+(?![\w$(])/.test(source) || hasPrivateFields(Object.getPrototypeOf(prototype))
    privateFields.set(prototype, has)
  }
  return has
}
