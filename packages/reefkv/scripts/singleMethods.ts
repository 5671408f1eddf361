/**
 * Gives each method of a gRPC service its own declaration. Otherwise a module that uses one method would need the whole service,
 * with the codecs of all its messages.
 *
 *    export const PD = { methods: { Tso: {…} } }  ─▶  export const PD_Tso = {…}; export const PD = { methods: { Tso: PD_Tso } }
 *    services.PD.methods.Tso                      ─▶  services.PD_Tso
 */
const service = /^export const (\w+) = \{$.*?^\} as const satisfies Service$/gms
const method = /^ {4}(\w+): (\{$.*?^ {4}\})/gms

/** For the file in which `@reefkv/wire` generates the services. */
export const declareSingleMethods = (source: string): string => {
  const changed = source.replace(service, (text, name: string) => {
    const methods = Array.from(text.matchAll(method), ([, key, value]) => `export const ${name}_${key} = ${value}\n`)
    return methods.join("") + text.replace(method, `    $1: ${name}_$1`)
  })
  if (changed === source) throw new Error("no service was recognized: singleMethods.ts describes their form")
  return changed
}

/** For all other sources. Each statement stays on its line. */
export const useSingleMethods = (source: string): string =>
  source.replace(/\bservices\.(\w+)\.methods\.(\w+)/g, "services.$1_$2")
