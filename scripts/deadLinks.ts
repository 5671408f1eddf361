import { existsSync, readFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"

/** As GitHub makes them. */
const anchorsOf = (text: string): ReadonlyArray<string> =>
  Array.from(text.matchAll(/^#+ (.*)$/gm), ([, heading = ""]) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-")
  )

/** An inline link, the definition of a reference link, or a picture in HTML. */
const relativeLink = /(?:\]\(|^\[[\w-]+\]: |\bsrc(?:set)?=")(?!https?:|mailto:)([^)#"\s]*)(?:#([^)"\s]+))?(?:[)"]|$)/gm

/** The links of the documents that lead to no file below `root`, or to no heading. */
export const deadLinks = (root: string, documents: ReadonlyArray<string>): ReadonlyArray<string> =>
  documents.flatMap((document) => {
    const text = readFileSync(join(root, document), "utf8")
    return Array.from(text.matchAll(relativeLink)).flatMap(([link, path = "", anchor]) => {
      const target = path === "" ? join(root, document) : join(root, dirname(document), path)
      if (!existsSync(target) || relative(root, target).startsWith("..")) return [`${document}: ${link}`]
      if (anchor === undefined || !target.endsWith(".md")) return []
      return anchorsOf(readFileSync(target, "utf8")).includes(anchor) ? [] : [`${document}: ${link}`]
    })
  })
