import { existsSync } from "node:fs"
import { basename, join } from "node:path"

/**
 * Resolves `path` below the folder `packages` of a checkout. A source file may be in another folder of its package in
 * another release, so a missing one is searched by its name.
 */
export const placeIn = (checkout: string, path: string): string => {
  const expected = join(checkout, "packages", path)
  const source = /^[\w-]+\/src(?=\/)/.exec(path)?.[0]
  if (source === undefined || existsSync(expected)) return expected
  const files = new Bun.Glob(`packages/${source}/**/${basename(path)}`).scanSync({ cwd: checkout, absolute: true })
  const [found, other] = files
  return found !== undefined && other === undefined ? found : expected
}
