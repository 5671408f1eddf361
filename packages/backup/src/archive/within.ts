import { Stream } from "effect"
import type { Archive } from "./Archive.ts"

/** The objects below `folder`, as an archive of their own. The `/` at the end of `folder` is optional. */
export const within = (archive: Archive, folder: string): Archive => {
  if (folder === "") return archive
  const start = folder.endsWith("/") ? folder : `${folder}/`
  return {
    name: `${archive.name.replace(/\/$/, "")}/${start.slice(0, -1)}`,
    create: (name, content, options) => archive.create(start + name, content, options),
    read: (name) => archive.read(start + name),
    list: (prefix, options) =>
      Stream.map(
        archive.list(start + prefix, { ...options, after: options?.after && start + options.after }),
        ({ bytes, name }) => ({ name: name.slice(start.length), bytes })
      ),
    delete: (name) => archive.delete(start + name),
    removeUnfinished: (prefix, ageMs) => archive.removeUnfinished(start + prefix, ageMs)
  }
}
