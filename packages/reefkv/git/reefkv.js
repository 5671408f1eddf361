#!/usr/bin/env node
/** The command `reefkv` of an installation from git. */
import { pathToFileURL } from "node:url"
import { pathOf } from "./built.js"

await import(pathToFileURL(pathOf("src/cli/reefkv.ts")).href)
