/**
 * Reads the names that a manual offers from its generated reference pages. The same code reads the pages of the previous release
 * and today's, so a change of the pages' layout shows as missing names.
 */
import { resolve, variantsOf } from "./declarations.ts"
import { anchorOf } from "./markdown.ts"
import { Source } from "./Source.ts"

interface Section {
  readonly heading: string
  readonly text: string
}

const sectionsOf = (page: string): ReadonlyArray<Section> =>
  page
    .split(/^#{2,3} /m)
    .slice(1)
    .map((text) => ({ heading: text.slice(0, text.indexOf("\n")), text }))

const allOf = (text: string, pattern: RegExp): Array<string> =>
  Array.from(text.matchAll(pattern), ([, one = ""]) => one)

const linksIn = (text = ""): ReadonlyArray<readonly [name: string, anchor: string]> =>
  Array.from(text.matchAll(/\[(\w+)[^\]]*\]\((#[\w-]+)\)/g), ([, name = "", anchor = ""]) => [name, anchor])

/** The members of a type with inherited ones, as `#close`, and the variants of a union, as `=late` or `#type=put`. */
const partsOf = (sections: ReadonlyMap<string, string>, anchor: string): ReadonlyArray<string> => {
  const text = sections.get(anchor) ?? ""
  const variants = Array.from(text.matchAll(/^```ts\n(type (\w+).*?)\n```/gms)).flatMap(([, alias = "", name = ""]) =>
    resolve(new Source(`${name}.ts`, alias), name).flatMap(variantsOf)
  )
  const inherited = linksIn(/^It extends .*/m.exec(text)?.[0]).flatMap(([, parent]) => partsOf(sections, parent))
  return [
    ...allOf(text, /^- `(?:(?:declare|override|readonly) )*(\w+)[?:(< ]/gm).map((member) => `#${member}`),
    ...variants,
    ...inherited
  ]
}

/** The exports in `api.md`, with their methods and options, the reasons of errors and the types of events. */
export const exportNames = (page: string): ReadonlyArray<string> => {
  const all = sectionsOf(page)
  const sections = new Map(all.map(({ heading, text }) => [anchorOf(heading), text]))
  return all.flatMap(({ heading, text }) =>
    allOf(heading, /^Import from `(.*)`/g).flatMap((specifier) =>
      linksIn(text).flatMap(([name, anchor]) =>
        ["", ...partsOf(sections, anchor)].map((part) => `${specifier} ${name}${part}`)
      )
    )
  )
}

/** The commands in `command-line.md`, their flags, and the choices of flags. */
export const commandNames = (page: string): ReadonlyArray<string> =>
  sectionsOf(page).flatMap(({ heading, text }) => [
    heading,
    ...allOf(text, /Its other name is `(\S+)`/g).map((alias) => heading.replace(/\S+$/, alias)),
    ...Array.from(text.matchAll(/^\| (`-.*?) \|(.*?)\|/gm)).flatMap(([, names = "", choices = ""]) => {
      const flags = allOf(names, /`(.*?)`/g)
      const chosen = allOf(choices, /`(.*?)`/g).map((choice) => `${flags[0]} ${choice}`)
      return [...flags, ...chosen].map((flag) => `${heading} ${flag}`)
    })
  ])

/** The settings, routes or metrics in the first column of a page's tables, each after the process that has it. */
export const tableNames = (page: string): ReadonlyArray<string> =>
  sectionsOf(page).flatMap(({ heading, text }) =>
    allOf(heading, /^(?:A |The )?(store|scheduler|node)\b/g).flatMap((process) =>
      allOf(text, /^\| `(.*?)` \|/gm).map((name) => `${process} ${name}`)
    )
  )

/** The types and test suites that the README of `@reefkv/engine` shows to the authors of engines. */
export const engineNames = (readme: string): ReadonlyArray<string> =>
  [...allOf(readme, /`([A-Z]\w+)`/g), ...allOf(readme, /`src\/testing\/(\w+)\.ts`/g)].map(
    (name) => `@reefkv/engine ${name}`
  )
