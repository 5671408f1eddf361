/** Copies and compares the state of a peer without naming its fields, so that a new field needs no change here. */

/** Fields that are overwritten before each use. Their content would make equal states look different. */
const scratchFields: ReadonlySet<string> = new Set(["scratch"])

/** A deep copy that keeps classes and shared references. Frozen objects and bytes are not copied. */
export function copyOf<T>(value: T, copies = new Map<object, unknown>()): T {
  if (typeof value === "function") throw new Error(`cannot copy the state that the function ${value.name} captures`)
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value
  const known = copies.get(value)
  if (known !== undefined) return known as T
  const remember = <C>(copy: C): C => {
    copies.set(value, copy)
    return copy
  }
  if (Array.isArray(value)) return remember(value.map((item) => copyOf(item, copies))) as T
  if (value instanceof Map) return remember(new Map([...value].map(([key, item]) => [key, copyOf(item, copies)]))) as T
  if (value instanceof Set) return remember(new Set([...value].map((item) => copyOf(item, copies)))) as T
  if (Object.isFrozen(value)) return value
  const copy = remember(Object.create(Object.getPrototypeOf(value)))
  for (const key in value) copy[key] = copyOf(value[key], copies)
  return copy
}

/** A text that is equal for equal states. The order in which a Map or Set was filled does not count. */
export function fingerprintOf(value: unknown, instances: Array<object> = []): string {
  if (typeof value !== "object" || value === null) return typeof value === "function" ? "f" : String(value)
  if (value instanceof Uint8Array) return `<${value.join()}>`
  if (value instanceof Map || value instanceof Set) {
    return `(${[...value].map((item) => fingerprintOf(item, instances)).sort()})`
  }
  if (Array.isArray(value)) return `[${value.map((item) => fingerprintOf(item, instances))}]`
  if (Object.getPrototypeOf(value) !== Object.prototype) {
    const seen = instances.indexOf(value)
    if (seen >= 0) return `#${seen}`
    instances.push(value)
  }
  let text = "{"
  for (const key in value) {
    // All peers share one configuration.
    if (key !== "config" && !scratchFields.has(key)) text += `${fingerprintOf(Reflect.get(value, key), instances)},`
  }
  return `${text}}`
}
