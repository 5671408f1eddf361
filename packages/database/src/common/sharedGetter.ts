/**
 * A getter for objects that are made for each call. V8 records the getter of an object literal in the old generation. All that it
 * can reach, such as a whole transaction, then survives until the next full garbage collection. So the objects share one getter.
 */

type AddGetter<Name extends string> = <Owner extends object, Value>(
  owner: Owner,
  read: () => Value
) => Owner & Readonly<Record<Name, Value>>

/** Call it once for each name. The result gives an object that property, as `get name() { return read() }` would. */
export const sharedGetter = <Name extends string>(name: Name): AddGetter<Name> => {
  const reader: unique symbol = Symbol(name)
  const descriptor: PropertyDescriptor = {
    configurable: true,
    enumerable: true,
    get(this: { readonly [reader]: () => unknown }) {
      return this[reader]()
    }
  }
  return <Owner extends object, Value>(owner: Owner, read: () => Value) => {
    Object.defineProperty(owner, reader, { value: read })
    return Object.defineProperty(owner, name, descriptor) as Owner & Readonly<Record<Name, Value>>
  }
}
