// Gets packages of Debian or Ubuntu. A failure is reported but not thrown: the tool then simply stays missing.
import { cached } from '../../test/support/cache'
import { hasCommand, isRoot, output } from '../../test/support/system'
import { isTurnedOff, runQuietly } from '../run'

/** The flag, for `parseArgs`, of every command that can change the system. */
export const setupOptions = { 'no-system-setup': { type: 'boolean' } } as const

export const mayChangeSystem = isRoot && hasCommand('apt-get') && !isTurnedOff('system-setup')

/** Says what is about to change outside the clone. */
export function announce(change: string): void {
  console.log(`As root, this run will ${change}. To turn that off, add \`-- --no-system-setup\`.`)
}

const aptGet = (command: string, ...args: string[]) =>
  runQuietly(`apt-get ${command}`, ['apt-get', command, '-qq', ...args], { DEBIAN_FRONTEND: 'noninteractive' })

/** Without the option, apt only warns of a mirror that it cannot reach. The old lists may still do after a failure. */
export const updatePackageLists = () =>
  aptGet('update', '-o', 'APT::Update::Error-Mode=any').catch(({ message }) =>
    console.log(`Cannot update apt's package lists: ${message}`),
  )

/** Installs all of the packages that can be had. It never removes a package that is in the way. */
export async function install(packages: string[]): Promise<void> {
  if (packages.length === 0) return
  console.log(`apt-get install ${packages.join(' ')}`)
  // Slim images can lack this folder, and the installation of Java then fails.
  output('mkdir', ['-p', '/usr/share/man/man1'])
  try {
    // A new machine often installs its updates at this time, and holds dpkg's lock for that.
    await aptGet('install', '-y', '-o', 'DPkg::Lock::Timeout=60', '--no-install-recommends', '--no-remove', ...packages)
  } catch (error) {
    // apt installs none of the packages if it cannot have one of them.
    if (packages.length > 1) for (const name of packages) await install([name])
    else console.log(`Cannot install ${packages[0]}: ${(error as Error).message}`)
  }
}

/** The packages that an installation of `name` would add to this machine. */
export function packagesAddedBy(name: string): string[] {
  const plan = output('apt-get', ['install', '--simulate', '--no-install-recommends', name], { timeout: 300_000 })
  return plan?.match(/(?<=^Inst )\S+(?= \()/gm) ?? []
}

/** Downloads packages and unpacks them into `.cache/NAME`. That needs no root, and starts no system service. */
export async function unpack(name: string, packages: string[]): Promise<void> {
  if (packages.length === 0) return
  const script = 'cd "$0" && apt-get download -qq "$@" && for f in *.deb; do dpkg-deb -x $f . && rm $f || exit; done'
  await cached(name, folder => runQuietly('apt-get download', ['sh', '-c', script, folder, ...packages])).catch(
    ({ message }) => console.log(`Cannot download ${name}: ${message}`),
  )
}
