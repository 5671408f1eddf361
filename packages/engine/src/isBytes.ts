/** Also true for the bytes of another realm: under a test runner, a Buffer need not be an instance of the global Uint8Array. */
export const isBytes = (value: unknown): value is Uint8Array =>
  value instanceof Uint8Array || (ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === "Uint8Array")
