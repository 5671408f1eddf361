/** The types of the keys and values that a program passes to a call. They can be read-only. */
import type { KeyPart, PrefixOf } from "../../format/key.ts"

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

/**
 * A value as a write accepts it. The value may be read-only, for example declared `as const`, because a write does not
 * change its argument.
 */
export type Given<Input> = Input | Frozen<Input>

/** The single part of a one-part key, without the array. It is `never` for longer keys. */
type BareKey<Key extends ReadonlyArray<KeyPart>> = Key[0] & (Key["length"] extends 1 ? unknown : never)

/** A key as a call accepts it. A key with a single part may be given without an array. */
export type GivenKey<Key extends ReadonlyArray<KeyPart>> = Readonly<Key> | BareKey<Key>

/** A list of keys. `& object` rules out a string, which is iterable too. */
export type GivenKeys<Key extends ReadonlyArray<KeyPart>> = Iterable<GivenKey<Key>> & object

type FrozenParts<Parts> = Parts extends ReadonlyArray<KeyPart> ? readonly [...Parts] : never

/** A key or its first parts, which can be read-only. */
export type GivenPrefix<Key extends ReadonlyArray<KeyPart>> = PrefixOf<Key> | FrozenParts<PrefixOf<Key>>

export type GivenBound<Key extends ReadonlyArray<KeyPart>> = GivenPrefix<Key> | BareKey<Key>
