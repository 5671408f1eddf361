/** A script that removes the built-ins which browsers have had only since 2025, so that a test fails if a page needs one. */
export const removeNewBuiltIns = `for (const [owner, names] of [
  [Map.prototype, "getOrInsert getOrInsertComputed"],
  [WeakMap.prototype, "getOrInsert getOrInsertComputed"],
  [Uint8Array.prototype, "toHex toBase64 setFromHex setFromBase64"],
  [Uint8Array, "fromHex fromBase64"],
  [Iterator, "concat zip zipKeyed"],
  [Math, "sumPrecise f16round"],
  [JSON, "rawJSON isRawJSON"],
  [Error, "isError"],
  [Promise, "try"],
  [RegExp, "escape"],
  [globalThis, "Temporal Float16Array DisposableStack AsyncDisposableStack SuppressedError"]
]) for (const name of names.split(" ")) delete owner[name];
`
