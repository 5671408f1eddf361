/** The schema libraries. Both releases get the versions that this checkout has installed. */

export interface Library {
  /** A schema for each kind of field that the library has. The kinds and their inputs are in fields.ts. */
  readonly fields: Readonly<Record<string, unknown>>
  /** Each makes a Standard Schema of an object from the schemas of its fields. */
  readonly objects: Readonly<Record<string, (shape: Record<string, unknown>) => unknown>>
}

const loaders: Readonly<Record<string, (reefkv) => Promise<Library>>> = {
  zod: async () => (await import("./zod.ts")).zod4(),
  zod3: async () => (await import("./zod.ts")).zod3(),
  zodMini: async () => (await import("./zod.ts")).zodMini(),
  valibot: async () => (await import("./valibot.ts")).valibot,
  arktype: async () => (await import("./arktype.ts")).arktype,
  effect: async () => (await import("./effect.ts")).effect4(await import("effect")),
  effect41: async () => (await import("./effect.ts")).effect4(await import("effect41")),
  effect3: async () => (await import("./effect.ts")).effect3(await import("effect3")),
  /** A library whose internals ReefKV does not know. */
  other: async () => {
    const { fields, objects } = await loaders.valibot(undefined)
    const hidden = (make) => (shape) => {
      const { validate } = make(shape)["~standard"]
      return { "~standard": { version: 1, vendor: "other", validate } }
    }
    return { fields, objects: Object.fromEntries(Object.entries(objects).map(([name, make]) => [name, hidden(make)])) }
  },
  unchecked: async (reefkv) => ({
    fields: (await loaders.valibot(undefined)).fields,
    objects: { plain: () => reefkv.unchecked() }
  })
}

export const libraryNames: ReadonlyArray<string> = Object.keys(loaders)

export const loadLibrary = (name: string, reefkv): Promise<Library> => loaders[name](reefkv)
