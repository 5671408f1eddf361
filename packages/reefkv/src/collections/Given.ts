/** The types of the keys and values that a program passes to a call. They can be read-only. */
import type { KeyPart, PrefixOf } from "@reefkv/format"

type Opaque = Date | RegExp | Error | ArrayBuffer | ArrayBufferView | ((...args: never) => unknown)

/** The value with read-only arrays, sets and maps at every depth. */
type Frozen<Value> = Value extends Opaque | string | number | bigint | boolean
  ? Value
  : Value extends ReadonlyMap<infer Key, infer Element>
    ? ReadonlyMap<Key, Frozen<Element>>
    : Value extends ReadonlySet<infer Element>
      ? ReadonlySet<Frozen<Element>>
      : Value extends ReadonlyArray<infer Element>
        ? Array<Element> extends Value
          ? ReadonlyArray<Frozen<Element>>
          : { readonly [At in keyof Value]: Frozen<Value[At]> }
        : Value extends object
          ? { readonly [Name in keyof Value]: Frozen<Value[Name]> }
          : Value

/** A write does not change its argument, so the value can be read-only, such as one written `as const`. */
export type Given<Input> = Input | Frozen<Input>

type FrozenParts<Parts> = Parts extends ReadonlyArray<KeyPart> ? readonly [...Parts] : never

/** A key or its first parts, which can be read-only. */
export type GivenPrefix<Key extends ReadonlyArray<KeyPart>> = PrefixOf<Key> | FrozenParts<PrefixOf<Key>>
