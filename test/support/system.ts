/** Questions to the operating system. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { delimiter, isAbsolute, join } from 'node:path'

export const isRoot = process.getuid?.() === 0

/** The paths at which PATH could have a program of this name. */
export const onPath = (name: string) =>
  (process.env.PATH ?? '').split(delimiter).flatMap(folder => (isAbsolute(folder) ? join(folder, name) : []))

export const hasCommand = (name: string) => onPath(name).some(path => existsSync(path))

/** Runs a program and returns its stdout. Returns undefined if the program is missing, fails or times out. */
export function output(command: string, args: string[], { timeout = 60_000 } = {}) {
  const { status, stdout } = spawnSync(command, args, { encoding: 'utf8', timeout })
  return status === 0 ? stdout.trim() : undefined
}
