/**
 * The newest built-ins that the packages call, for browsers that lack them. Imported first, because some modules call
 * them while they are loaded.
 */

type Keyed = Pick<Map<unknown, unknown>, "get" | "has"> & { set(key: unknown, value: unknown): unknown }

function getOrInsertComputed(this: Keyed, key: unknown, compute: (key: unknown) => unknown): unknown {
  if (!this.has(key)) this.set(key, compute(key))
  return this.get(key)
}

function getOrInsert(this: Keyed, key: unknown, value: unknown): unknown {
  return getOrInsertComputed.call(this, key, () => value)
}

function toHex(this: Uint8Array): string {
  return Array.from(this, (byte) => byte.toString(16).padStart(2, "0")).join("")
}

const provide = (prototype: object, methods: Readonly<Record<string, unknown>>): void => {
  for (const [name, value] of Object.entries(methods)) {
    if (!(name in prototype)) Object.defineProperty(prototype, name, { value, writable: true, configurable: true })
  }
}

provide(Map.prototype, { getOrInsert, getOrInsertComputed })
provide(WeakMap.prototype, { getOrInsert, getOrInsertComputed })
provide(Uint8Array.prototype, { toHex })
