/**
 * True if `value` is a Uint8Array, even one from another realm. Under a test runner, a Buffer need not be an instance
 * of the global Uint8Array.
 */
export const isBytes = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array || (ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === "Uint8Array")
