/**
 * The version of the stored form of a collection. A release raises it for a collection that the previous release could
 * misread or corrupt. Every reader must therefore check it before it uses any other field of the shape.
 */
import { shown } from "./shown.ts"

const knownVersion = 1

/**
 * Returns why this release cannot use a decoded shape, or undefined if it can. A client in another language may have
 * left the version out.
 */
export const whyUnknownShape = (stored: unknown): string | undefined => {
  const { version = knownVersion }: { readonly version?: unknown } = Object(stored)
  if (version === knownVersion) return undefined
  return `it is stored in format version ${shown(version)}, and this release of ReefKV knows only version ${knownVersion}. Upgrade ReefKV to the release that wrote it`
}
