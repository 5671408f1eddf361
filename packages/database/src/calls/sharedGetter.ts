/**
 * Lets objects that are created for each call share one getter function. V8 records the getter of an object literal in
 * the old generation. Everything that such a getter references, such as a whole transaction, would survive until the
 * next full garbage collection.
 */

type AddGetter<Name extends string> = <Owner extends object, Value>(
  owner: Owner,
  read: () => Value
) => Owner & Readonly<Record<Name, Value>>

/**
 * Returns a function that adds the property `name` to an object, as `get name() { return read() }` would. Call
 * `sharedGetter` only once for each name.
 */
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
